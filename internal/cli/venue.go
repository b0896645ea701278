package cli

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/failshut/failshut/internal/config"
	"github.com/failshut/failshut/internal/nodeplan"
	"github.com/failshut/failshut/internal/simserver"
	"github.com/failshut/failshut/supervision"
	"github.com/failshut/failshut/venues/sim"
)

type venueFlags struct {
	file, ledger, faults string
	sync                 bool
	seed                 uint64
}

func (c *cli) venueCommand() *cobra.Command {
	var f venueFlags
	cmd := &cobra.Command{
		Use:   "venue --config FILE",
		Short: "The embedded exchange as a process of its own, until it is stopped",
		Long: "The embedded exchange as a process of its own: orders over FIX 4.4, market data as ITCH over MoldUDP64, faults as its file says, and every\n" +
			"truth in a ledger. One that was killed goes on where it was; an orderly stop ends the day.",
		Example: "  failshut venue --config venue.yaml",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			file, err := c.exchangeOf(f, cmd.Flags().Changed("seed"))
			if err != nil {
				return err
			}
			return c.runVenue(cmd.Context(), f, file)
		},
	}
	cmd.Flags().StringVar(&f.file, "config", "", "venue file")
	cmd.Flags().StringVar(&f.ledger, "ledger", "", "file of the ledger (ledger.file of the file without it)")
	cmd.Flags().BoolVar(&f.sync, "ledger-sync", false, "force the ledger to the disk before each message leaves")
	cmd.Flags().StringVar(&f.faults, "faults", "", "file whose faults stand in place of those of the venue file")
	cmd.Flags().Uint64Var(&f.seed, "seed", 0, "of flow and faults (venue.seed of the file without it)")
	return cmd
}

// exchangeOf is the exchange of the file, with what the flags say in its place.
func (c *cli) exchangeOf(f venueFlags, seeded bool) (*config.Exchange, error) {
	file, err := c.fileOf("config", f.file, config.KindVenue)
	if err != nil {
		return nil, err
	}
	x := file.Exchange
	x.Ledger.Sync = x.Ledger.Sync || f.sync
	if seeded {
		x.Venue.Seed = int64(f.seed) //nolint:gosec // it comes back as the same bits
	}
	if f.faults == "" {
		return x, nil
	}
	src, err := readSmall(f.faults, config.MaxBytes)
	if err != nil {
		return nil, endWith(ExitFailure, fmt.Errorf("reading the faults: %w", err))
	}
	var mistakes config.Mistakes
	if x.Faults, mistakes = config.ReadFaults(src, x); len(mistakes) > 0 {
		return nil, endWith(ExitConfig, errors.New(mistakes.Text(f.faults)))
	}
	return x, nil
}

func (c *cli) runVenue(ctx context.Context, f venueFlags, file *config.Exchange) error {
	signals := takeSignals()
	defer signals.leave()
	signal.Ignore(syscall.SIGHUP, syscall.SIGUSR2) // nothing is read again, and an exchange must not die of being asked for it
	defer signal.Reset(syscall.SIGHUP, syscall.SIGUSR2)
	v, err := simserver.OpenVenue(ctx, simserver.VenueConfig{
		File: file, Dir: filepath.Dir(f.file), Ledger: f.ledger, Log: c.logAs(file.Venue.Log), Said: c.say,
	})
	switch {
	case err != nil && stoppedBy(ctx, err):
		c.say("stopped while it started: %v", err)
		return nil
	case errors.Is(err, nodeplan.ErrKind):
		return endWith(ExitConfig, err)
	case errors.Is(err, simserver.ErrDay), errors.Is(err, sim.ErrInputs), errors.Is(err, sim.ErrLedger):
		return endWith(ExitPrecondition, fmt.Errorf("%w; an empty venue.data and another ledger begin a new day", err))
	case err != nil:
		return bootFailed(err)
	}
	result, err := untilEnded(ctx, v, signals)
	if err != nil {
		return err
	}
	ended, err := v.Close(context.WithoutCancel(ctx), result)
	if err != nil {
		return endWith(ExitTripped, err)
	}
	if err := answer(c.stdout, c.output, ended); err != nil {
		return err
	}
	if result.Code != supervision.CodeOrderly {
		return answered(result.Code, unfinished(result, nil))
	}
	return nil
}
