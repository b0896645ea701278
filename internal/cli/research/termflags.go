package research

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/failshut/failshut/internal/backtest"
	"github.com/failshut/failshut/internal/cli/backtesting"
	"github.com/failshut/failshut/market"
)

// termFlags holds the flags that take a value for all symbols, or SYMBOL=VALUE.
type termFlags struct{ multiplier, margin, feePerUnit, minFee []string }

func (f *termFlags) register(flags *pflag.FlagSet) {
	const each = "; SYMBOL=VALUE sets it for one symbol (repeatable)"
	flags.StringArrayVar(&f.multiplier, "multiplier", nil, "value of one price point of one contract; required for futures and options (default: from a column, or 1)"+each)
	flags.StringArrayVar(&f.margin, "margin", nil, "amount of --cash that one contract ties up, in place of its value"+each)
	flags.StringArrayVar(&f.feePerUnit, "fee-per-unit", nil, "commission for each share or contract, on top of --fee"+each)
	flags.StringArrayVar(&f.minFee, "min-fee", nil, "least commission for an order"+each)
}

// setTerms converts the flags of f.terms.
func (f *backtestFlags) setTerms(o *backtesting.Options) error {
	s, t := &o.Settings, &o.Settings.Terms
	amount := func(text string) (market.Notional, bool) {
		n, err := market.ParseNotional(text)
		return n, err == nil && n.Sign() >= 0 && n.Float() < 1e12
	}
	var errs [4]error
	t.Multiplier, errs[0] = parseBySymbol("--multiplier", f.terms.multiplier, "a positive number such as 50", func(text string) (market.Factor, bool) {
		m, err := market.ParseFactor(text)
		return m, err == nil && m.Valid()
	})
	t.Margin, errs[1] = parseBySymbol("--margin", f.terms.margin, "an amount for one contract such as 2000", amount)
	t.FeePerUnit, errs[2] = parseBySymbol("--fee-per-unit", f.terms.feePerUnit, "an amount such as 0.005", amount)
	t.MinFee, errs[3] = parseBySymbol("--min-fee", f.terms.minFee, "an amount such as 1", amount)
	switch err := errors.Join(errs[:]...); {
	case err != nil:
		return err
	case len(t.Multiplier) > 0 && s.Config != nil:
		return errors.New("--multiplier cannot be combined with --config: set multiplier for each instrument in the config file")
	case len(t.Margin) > 0 && s.Cash.IsZero():
		return errors.New("--margin limits orders by the starting equity, and --borrow removes that limit: remove one of them")
	}
	return nil
}

// parseBySymbol parses the values of a flag, each VALUE or SYMBOL=VALUE.
func parseBySymbol[T any](flag string, args []string, want string, parse func(string) (T, bool)) (backtest.BySymbol[T], error) {
	out := backtest.BySymbol[T]{}
	for _, arg := range args {
		at := strings.LastIndex(arg, "=") // a symbol such as ES=F has one too
		symbol := market.Symbol(arg[:max(0, at)])
		v, ok := parse(strings.ReplaceAll(arg[at+1:], "_", ""))
		if !ok || at == 0 {
			return nil, fmt.Errorf("%s is %q, want %s, or SYMBOL= and that", flag, arg, want)
		}
		if _, repeated := out[symbol]; repeated {
			return nil, fmt.Errorf("%s %s repeats an earlier %[1]s; set it once for all symbols, and once for each SYMBOL=VALUE", flag, arg)
		}
		out[symbol] = v
	}
	return out, nil
}
