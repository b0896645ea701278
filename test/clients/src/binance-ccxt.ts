// ccxt loads the markets, then places, queries and cancels on the mock, over both APIs.
import assert from "node:assert/strict";
import { pro } from "ccxt";
import { endpoint, setting } from "./setting.js";

const exchange = new pro.binance({
  apiKey: setting("API_KEY"),
  secret: setting("PRIVATE_KEY"),
  timeout: 30_000,
  options: { fetchMarkets: { types: ["spot"] }, fetchCurrencies: false, fetchMargins: false },
});
// Replacing the whole table leaves no default host.
const rest = `${endpoint("REST_URL")}/api/v3`;
exchange.urls.api = { public: rest, private: rest, ws: { "ws-api": { spot: endpoint("WS_URL") } } };
await exchange.loadHttpProxyAgent(); // ccxt needs it for ws:// URLs

const symbol = "BTC/USDT";
await exchange.loadMarkets();
const { precision, limits } = exchange.market(symbol);
assert.deepEqual([precision.price, precision.amount, limits.cost?.min], [0.01, 0.001, 5]);

const placed = await exchange.createOrder(symbol, "limit", "buy", 0.01, 49000, { clientOrderId: "ccxt-rest" });
assert.ok(placed.id);
const found = await exchange.fetchOrder(placed.id, symbol);
assert.deepEqual([found.status, found.price, found.remaining], ["open", 49000, 0.01]);
assert.equal((await exchange.fetchOpenOrders(symbol)).length, 1);
assert.equal((await exchange.fetchBalance()).USDT?.used, 490);
assert.equal((await exchange.cancelOrder(placed.id, symbol)).status, "canceled");

// createOrderWs sends its parameters on unchanged, so the client ID needs Binance's own name.
const viaSocket = await exchange.createOrderWs(symbol, "limit", "buy", 0.01, 49000, { newClientOrderId: "ccxt-ws" });
assert.ok(viaSocket.id);
assert.equal((await exchange.fetchOrderWs(viaSocket.id, symbol)).status, "open");
assert.equal((await exchange.cancelOrderWs(viaSocket.id, symbol)).status, "canceled");

await exchange.createOrder(symbol, "market", "buy", 0.01, undefined, { clientOrderId: "ccxt-market" });
const [trade] = await exchange.fetchMyTrades(symbol);
assert.deepEqual([trade?.price, trade?.amount, trade?.fee?.currency, trade?.fee?.cost], [50000.1, 0.01, "BTC", 0.00001]);

await exchange.close();
