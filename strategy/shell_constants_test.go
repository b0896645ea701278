package strategy

import (
	"testing"

	"github.com/failshut/failshut/strategy/internal/request"
)

// The internal packages cannot import these constants, so they have copies.
func TestInternalConstantsEqualThePublicOnes(t *testing.T) {
	for public, internal := range map[any]any{
		KindHeld:            request.KindHeld,
		KindLapsed:          request.KindLapsed,
		KindRepeated:        request.KindRepeated,
		KindRefused:         request.KindRefused,
		KindRemainder:       request.KindRemainder,
		ReasonFull:          request.ReasonFull,
		ReasonSuspended:     request.ReasonSuspended,
		ReasonNotReady:      request.ReasonNotReady,
		ReasonStopping:      request.ReasonStopping,
		ReasonFenced:        request.ReasonFenced,
		ReasonFlood:         request.ReasonFlood,
		ReasonBadIntent:     request.ReasonBadIntent,
		ReasonNotMine:       request.ReasonNotMine,
		ReasonMixed:         request.ReasonMixed,
		ReasonNoMemory:      request.ReasonNoMemory,
		ReasonFirstLeg:      request.ReasonFirstLeg,
		ReasonWarmingUp:     request.ReasonWarmingUp,
		ReasonCash:          request.ReasonCash,
		ReasonUnknownEquity: request.ReasonUnknownEquity,
		ReasonNoEquity:      request.ReasonNoEquity,
		ReasonUnknownPrice:  request.ReasonUnknownPrice,
		TargetWaiting:       TargetState(request.Waiting),
		TargetEnded:         TargetState(request.Ended),
		TargetUnreached:     TargetState(request.Unreached),
	} {
		if public != internal {
			t.Errorf("%v has the copy %v", public, internal)
		}
	}
}
