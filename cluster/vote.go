package cluster

// The stable store keys under which Raft keeps its latest vote.
const (
	voteTermKey      = "LastVoteTerm"
	voteCandidateKey = "LastVoteCand"
)

// storeVote records a vote for candidate in the current term, which is the only term that Raft
// votes in.
//
// hashicorp/raft writes the term first. A crash after that write would pair it with the previous
// candidate, whose request would then be granted as a repeat, without comparing the logs. In this
// order, a crash leaves the candidate with a past term, in which no request is granted.
func (s *store) storeVote(candidate []byte) error {
	term, err := s.Get([]byte(termKey))
	if err != nil {
		return err
	}
	if err := s.set([]byte(voteCandidateKey), candidate); err != nil {
		return err
	}
	return s.set([]byte(voteTermKey), term)
}
