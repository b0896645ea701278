// Package signed holds the arithmetic of signed quantities.
//
// A position is positive if it is long and negative if it is short, and a change of position is
// positive for a purchase. An order, in contrast, has a side and a positive quantity. These
// functions convert between the two forms, so that a rule can be written once for both directions.
// They are pure, and do not check for overflow, which position limits prevent.
package signed
