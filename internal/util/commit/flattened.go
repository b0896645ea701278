package commit

// Flattened, followed by an instrument, is a key that is never stored. The node adds it if an operator's
// flatten has traded the strategy's position there since the last commit.
const Flattened = Node + "flattened/"
