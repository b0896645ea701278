package fix44

// AccountCash is a user-defined field in which the simulated exchange adds the account's cash to a
// RequestForPositionsAck (35=AO). Its value is a currency, a space and an amount: "USD 100000".
const AccountCash = 20901
