package formats

// Release is the Failshut release of this source. Between releases it is the next one, with the
// suffix "-dev". See CONTRIBUTING.md#releases.
const Release = "0.8.0-dev"
