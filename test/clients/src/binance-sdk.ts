// Binance's own SDK places, queries and cancels on the mock, over both APIs.
import assert from "node:assert/strict";
import { Spot, SpotRestAPI, SpotWebsocketAPI } from "@binance/spot";
import { endpoint, setting } from "./setting.js";

const keys = { apiKey: setting("API_KEY"), privateKey: setting("PRIVATE_KEY") };
const client = new Spot({
  configurationRestAPI: { ...keys, basePath: endpoint("REST_URL"), retries: 0, timeout: 30_000 },
  configurationWebsocketAPI: { ...keys, wsURL: endpoint("WS_URL"), timeout: 30_000 },
});
const symbol = "BTCUSDT";

async function overREST(): Promise<void> {
  const api = client.restAPI;
  const request = {
    symbol,
    side: SpotRestAPI.NewOrderSideEnum.BUY,
    type: SpotRestAPI.NewOrderTypeEnum.LIMIT,
    timeInForce: SpotRestAPI.NewOrderTimeInForceEnum.GTC,
    quantity: 0.01,
    price: 49000,
    newClientOrderId: "sdk-rest",
  };
  const placed = await (await api.newOrder(request)).data();
  assert.equal(placed.status, "NEW");
  await assert.rejects(api.newOrder(request), /Duplicate order sent/);

  const found = await (await api.getOrder({ symbol, origClientOrderId: "sdk-rest" })).data();
  assert.deepEqual([found.orderId, found.price, found.origQty], [placed.orderId, "49000.00000000", "0.01000000"]);

  const cancelled = await (await api.deleteOrder({ symbol, orderId: placed.orderId })).data();
  assert.deepEqual([cancelled.status, cancelled.origClientOrderId], ["CANCELED", "sdk-rest"]);
}

async function overWebSocket(): Promise<void> {
  const api = await client.websocketAPI.connect();
  await api.sessionLogon();
  const { stream } = await api.userDataStreamSubscribe();
  const executions: string[] = [];
  const traded = new Promise<void>((resolve) => {
    stream.on("message", (event) => {
      if (event.e === "executionReport" && "x" in event) {
        executions.push(String(event.x));
        if (event.x === "TRADE") {
          resolve();
        }
      }
    });
  });

  const buy = { symbol, side: SpotWebsocketAPI.OrderPlaceSideEnum.BUY, quantity: 0.01 };
  const placed = await api.orderPlace({
    ...buy,
    type: SpotWebsocketAPI.OrderPlaceTypeEnum.LIMIT_MAKER,
    price: 49000,
    newClientOrderId: "sdk-ws",
  });
  const order = { symbol, orderId: field(placed.data, "orderId") as number };
  assert.equal(field((await api.orderStatus(order)).data, "status"), "NEW");
  assert.equal(field((await api.orderCancel(order)).data, "status"), "CANCELED");

  const market = { ...buy, type: SpotWebsocketAPI.OrderPlaceTypeEnum.MARKET, newClientOrderId: "sdk-market" };
  assert.equal(field((await api.orderPlace(market)).data, "status"), "FILLED");
  await traded;
  assert.deepEqual(executions, ["NEW", "CANCELED", "NEW", "TRADE"]);
  await api.disconnect();
}

/** Reads a field of a result. The SDK's types describe the whole response, but it returns only the result. */
function field(result: object, name: string): unknown {
  return (result as Record<string, unknown>)[name];
}

await overREST();
await overWebSocket();
process.exit(0); // the SDK leaves timers running
