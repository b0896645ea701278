// Package breakers tests package resilience, failsafe-go and gobreaker against the same failure
// scenarios in virtual time, and checks the results against the table in README.md. It is a
// separate module so that Failshut does not depend on those libraries.
package breakers
