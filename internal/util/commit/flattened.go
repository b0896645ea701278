package commit

// Flattened is the prefix of an instrument's key that is never stored. The node adds it if an operator's
// flatten has traded the strategy's position there since the last commit.
const Flattened = Node + "flattened/"
