# Run `make` to list the targets. A line that starts with ##@ names a group of them. Keep the first group short.
# A target without a ## comment is left out of the help. Most of those are parts of `make verify` or `make bench`.
SHELL := /bin/bash
.DEFAULT_GOAL := help
GO ?= go
BIN := bin/failshut
COUNTERPARTS := bin/counterparts
ARGS ?=
FUZZTIME ?= 5s
FUZZBUILD ?= -fuzz=.
RELEASE := f967196 bd57678 1ef51a0c 027794f9 26824195 7cbb47a4 92f1dfac
BENCHTIME ?= 1s
PEERS ?=
SEED ?=
TREES ?= 15000
ONLY ?=

# Market data recordings are not in the repository. Tests look in FAILSHUT_DATA and skip if one is missing.
DATA := $(wildcard ../shared/data/open)
ifneq ($(DATA),)
export FAILSHUT_DATA ?= $(abspath $(DATA))
endif
REFERENCE := $(wildcard ../shared/*/authoring/expected)
ifneq ($(REFERENCE),)
export FAILSHUT_REFERENCE ?= $(abspath $(firstword $(REFERENCE))/../..)
endif

# Debug information is costly to compile and to link, so it is left out unless DEBUG=true. Every target uses these flags,
# and so do the guides, because Go shares compiled packages only between builds with the same flags.
DEBUG ?= false
NO_DEBUG := -gcflags=all=-dwarf=false -ldflags=-s
GOFLAGS := $(filter-out $(NO_DEBUG),$(shell $(GO) env GOFLAGS 2>/dev/null)) $(if $(filter true,$(DEBUG)),,$(NO_DEBUG))
export GOFLAGS

LINT = $(GO) tool -modfile=tools/go.mod golangci-lint

# Many tests wait for processes and timers, so more of them run at once than a small machine has cores.
# `make lint` runs vet.
TEST = GOGC=400 $(GO) test -vet=off -count=1 -p 3 -parallel 8

# These packages take longest, so they start first. The end-to-end tests mostly wait, and share the machine with the
# simulations that follow them here. Packages with real-time deadlines come later, when there is less load.
SLOW_TESTS := ./test/e2e ./examples/herd ./internal/testing/simtest/... ./venues/sim ./risk ./orders ./supervision \
  ./examples/retrystorm ./strategy/strategytest ./internal/backtest ./orders/fix ./cluster ./bench ./internal/node \
  ./test/fixbroker ./internal/ops/daemon ./internal/ops/drill

TEST_JSON = GOGC=400 $(GO) test -json -vet=off -p 4 -parallel 8 -timeout 3600s

# `make test` lists the tests that it skipped, for `make test-all`. The architecture tests ignore a directory that starts
# with an underscore, so these files do not invalidate their cached result.
SKIPPED := bin/_test/skipped
SUMMARY := bin/_test/summary

# The commit for `failshut version`. It is empty in a source archive, even one that is unpacked inside another repository.
COMMIT = $(if $(wildcard .git),$(shell git rev-parse -q --verify HEAD 2>/dev/null))
DIRTY = $(if $(COMMIT),$(if $(shell git status --porcelain),+dirty))

##@ Everyday targets

.PHONY: build
build: ## Build bin/failshut (DEBUG=true includes debug information)
	@test -e $(BIN) || echo "Building $(BIN). The first build takes a few minutes on two cores; later ones take seconds."
	GOGC=400 $(GO) build -ldflags='$(if $(filter true,$(DEBUG)),,-s )-X github.com/failshut/failshut/internal/cli.linkedCommit=$(COMMIT)$(DIRTY)' -o $(BIN) ./cmd/failshut

.PHONY: demo
demo: ARGS = --for 10s
demo: build ## Trade for 10 seconds through a crash, a feed outage and a full mailbox ('make demo ARGS=' runs until Ctrl-C)
	$(BIN) demo $(ARGS)

# The end-to-end tests never come from Go's test cache, which does not see what their child processes read. They run
# last, when the machine has less load.
.PHONY: test
test: ## Run the quick tests of every package, and the demo and a failover with the real binary
	@test -e $(SKIPPED) || echo "Compiling the tests. On a first run, minutes can pass before the first result."
	@$(GO) build -C tools -o ../$(SUMMARY) ./testsummary
	@set -o pipefail; export FAILSHUT_QUICK=1; \
	packages=$$($(GO) list $(SLOW_TESTS) ./... | grep -v /test/e2e$$) || exit; \
	{ status=0; $(TEST_JSON) $$packages || status=$$?; \
	  (cd examples/kraken && $(TEST_JSON) ./...) || status=$$?; \
	  $(TEST_JSON) -count=1 ./test/e2e && exit $$status; } | $(SUMMARY) -skipped $(SKIPPED)

.PHONY: ci
ci: ## Run .ci/run, which must pass before a push: all tests, the linters and the API check
	.ci/run

.PHONY: docs
docs: ## Regenerate the command, config, metrics and reason references, and the Prometheus rules
	$(GO) test -vet=off -count=1 -run Reference ./internal/cli ./internal/config ./internal/telemetry ./internal/util/reasons ./internal/ops/slo -update

.PHONY: help
help:
	@awk -F':.*## ' '/^##@ /{printf (++group == 1 ? "%s:\n" : "\n%s:"), substr($$0, 5); width = 100} \
	  /^[a-z-]+:.*## /{if (group == 1) {printf "  make %-9s %s\n", $$1, $$2; next} \
	    if (width + length($$1) > 96) {printf "\n "; width = 0} printf " %s", $$1; width += length($$1) + 1} \
	  END{print ""}' $(MAKEFILE_LIST)

.PHONY: help-all
help-all: ## Describe the targets that 'make help' only names
	@awk -F':.*## ' '/^##@ /{printf "%s%s:\n", groups++ ? "\n" : "", substr($$0, 5)} /^[a-z-]+:.*## /{printf "  make %-18s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

##@ Check a change

.PHONY: check
check: lint apicheck test-all race-smoke ## Run .ci/run without its web check, random trees and fuzzing

# The Kraken module runs in full, because the test cache does not see whether its recording has changed.
.PHONY: test-all
test-all: test ## Run 'make test', then the long tests that it skips, and say what is still skipped
	@set -o pipefail; names=$$(cut -d' ' -f2 $(SKIPPED) | sort -u | paste -sd'|' -); \
	packages=$$($(GO) list $(SLOW_TESTS) ./... | grep -Fx "$$(cut -d' ' -f1 $(SKIPPED))") || exit; \
	{ status=0; $(TEST_JSON) -count=1 -run "^($$names)\$$" $$packages || status=$$?; \
	  cd examples/kraken && $(TEST_JSON) -count=1 ./... && exit $$status; } | $(SUMMARY) -reasons

.PHONY: lint
lint: ## Run golangci-lint, including on the example and benchmark modules
	$(LINT) run ./...
	$(LINT) run --config .golangci-new.yml --new-from-rev "$$(git log -1 --diff-filter=A --format=%H -- .golangci-new.yml)" ./...
	cd examples/kraken && $(GO) tool -modfile=../../tools/go.mod golangci-lint run ./...
	cd bench/peers && $(GO) tool -modfile=../../tools/go.mod golangci-lint run ./...
	cd bench/breakers && $(GO) tool -modfile=../../tools/go.mod golangci-lint run ./...

.PHONY: apicheck
apicheck: ## Check that the public Go API is compatible with each release, and that the list of exports is current (RELEASE=commit selects one)
	$(GO) test -C tools -vet=off ./apicheck
	$(GO) run -C tools ./apicheck .. $(RELEASE)

bin/actionlint/complete:
	micromamba create -q -y -p $(abspath bin/actionlint) -c conda-forge actionlint && touch $@

ACTIONLINT ?= $(shell command -v actionlint)

.PHONY: workflow-check
workflow-check: $(if $(ACTIONLINT),,bin/actionlint/complete) ## Check the GitHub Actions workflow with actionlint, which micromamba installs if it is missing (ACTIONLINT=executable names another)
	$(or $(ACTIONLINT),bin/actionlint/bin/actionlint) .github/workflows/*.yml

# By default each process under the race detector sleeps for a second before it exits.
RACE = GOGC=400 GORACE=atexit_sleep_ms=0 $(GO) test -race -gcflags='./...=-dwarf=false -l' -vet=off -short -count=1 -parallel 2 -timeout 1800s
RACE_NODE_TESTS := TestNodeTradesOverFIXAndReconnects|TestFIXResetByOperator|TestNodeTakesSplit|TestRollOutOfRiskControls|TestDropCopyDetectsUnreportedFills|TestFirmTripResetRequiresTwoOperators|TestMetricsShowSupervisionActivity|TestHungDiskClosesGate

.PHONY: race-smoke
race-smoke: ## Run the core packages' tests and a few whole-node tests under the race detector
	$(RACE) ./mailbox ./resilience ./internal/ops/audit ./actors ./supervision ./cluster/... ./feeds ./feeds/wsfeed ./venues ./orders/fix ./internal/ops/control
	$(RACE) ./internal/node -run '^($(RACE_NODE_TESTS))'

# The simulations run on one thread. They also start a coroutine for each step, and the race detector never frees the
# 6 kB that it keeps for one.
.PHONY: race
race: ## Run the short tests of concurrent packages under the race detector
	$(RACE) $$($(GO) list $(SLOW_TESTS) ./... | grep -vE '/(internal/testing/simtest(/.*)?|feeds/itch|feeds/judge)$$')

.PHONY: web-check
web-check: web/node_modules/.package-lock.json ## Type-check and lint web/, and check that the committed JavaScript bundle matches it
	cd web && npm run -s check

##@ Test with simulations and random input

.PHONY: verify
verify: ## Run the simulations, model checks and chaos tests with new seeds, for about 20 minutes (SEED=n repeats a run; ONLY=parity,crash selects steps; SCALE=5 runs five times as much)
	@GO="$(GO)" ONLY="$(ONLY)" tools/verify $(SEED)

# Without SEED or SEEDS it is a long run: 1,000 new seeds or 30 minutes, in which every feature and fault must take effect.
.PHONY: simulate
simulate: ## Run generated strategies through generated faults on whole nodes (up to 30 minutes; SEEDS=n runs n new seeds; SEED=n repeats one; KNOWN=true includes the known faults)
	@[[ "$(SEED)" =~ ^[0-9]*$$ ]] || { echo "SEED=$(SEED): want a number" >&2; exit 2; }
	@[[ "$(SEEDS)" =~ ^([1-9][0-9]*)?$$ ]] || { echo "SEEDS=$(SEEDS): want a positive number" >&2; exit 2; }
	@[[ "$(KNOWN)" =~ ^(true|false)?$$ ]] || { echo "KNOWN=$(KNOWN): want true or false" >&2; exit 2; }
	@first=$(or $(SEED),$$(($$(date +%s) * 1000))); echo "simulate: from seed $$first"; set -o pipefail; \
	GOGC=400 $(GO) test -C internal/testing/simulator -vet=off -timeout 0 -v -run '^TestSimulate$$' -args -seed $$first \
	  -seeds $(or $(SEEDS),$(if $(SEED),1,1000)) $(if $(SEED)$(SEEDS),,-long) -known=$(or $(KNOWN),false) \
	  -traces $(abspath bin/simulate) $(ARGS) | grep --line-buffered -vE '^(=== |    --- )'

.PHONY: simulate-twin
simulate-twin: ## Compare generated strategies on whole nodes with their backtests (300 new seeds; SEEDS=n runs n; SEED=n repeats one)
	set -o pipefail; GOGC=400 $(GO) test -vet=off -count=1 -timeout 0 -v ./internal/testing/simulator/twin ./internal/testing/simulator \
	  -run '^TestTwin$$|^TestBarPrograms' -args -seed $(or $(SEED),$$(($$(date +%s) * 1000))) -seeds $(or $(SEEDS),$(if $(SEED),1,300)) \
	  -traces $(abspath bin/simulate) | grep -vE '^(=== | +--- PASS)'

.PHONY: simulate-fix
simulate-fix: ## The same at a FIX broker, in real time (8 new seeds)
	$(GO) test -vet=off -count=1 -timeout 0 -parallel 8 ./test/fixbroker -run '^TestTwin$$' \
	  -args -twin.seed $(or $(SEED),$$(($$(date +%s) * 1000))) -twin.seeds $(or $(SEEDS),$(if $(SEED),1,8))

.PHONY: simulate-mutants
simulate-mutants: ## Check that the simulator catches planted faults, and show the seed or scenario that caught each (ONLY=nostate,dump selects faults; SEEDS=100)
	GOGC=400 $(GO) run ./internal/testing/mutants -simulate -only "$(ONLY)" -seeds "$(or $(SEEDS),100)"

# Runs the model checks and the cluster simulations at length (STATES=500000, VIRTUAL=1h, SEEDS=500).
# The whole-node run skips two tests that have their own targets and seed counts: continuity and partial-failures.
.PHONY: prove
prove:
	GOGC=400 $(GO) test -count=1 -timeout 3600s -v ./risk -run 'Exhaustive|SeveralNodes' -args -states $(or $(STATES),500000) -nodes.seeds 200 -nodes.steps 5000
	GOGC=400 $(GO) test -count=1 -timeout 3600s -v ./internal/journal/replication -run 'Exhaustive|RandomWalks' -args -states 300000 -walks 2000
	GOGC=400 $(GO) test -count=1 -timeout 3600s -v ./internal/testing/simtest -run 'SeveralNodes$$' -args -fleet.seeds 200 -fleet.steps 5000
	$(call WHOLENODE,Test.*,500,-test.timeout 3600s -test.skip '^Test(Continuity|PartialFailures)$$')
	$(MAKE) partial-failures
	$(GO) test -count=1 -timeout 3600s -v ./cluster -run 'Synctest|TestCheckerDetectsNonIdempotentStateMachine|TestRetriedProposalWithUnknownOutcomeAppliesOnce' -args -virtual $(or $(VIRTUAL),1h) -cuts 1000

# The FIX runs use real time and mostly wait, so they run beside the others, which get a lower priority.
PARITY = GOGC=400 $(GO) test -vet=off -count=1 -timeout 1800s -v -run '^TestParity$$'
PARITY_FLAGS = -args -parity.seed $(or $(SEED),1) -parity.seeds $(or $(SEEDS),$(if $(SEED),1,200)) \
  -parity.continuity=$(or $(CONTINUITY),true) $(ARGS)

# The twin with the shipped strategies. SEEDS=200. SEED=n alone repeats one seed, as it does for continuity and partial-failures.
.PHONY: parity
parity:
	@echo "prices: $${FAILSHUT_REFERENCE:-synthetic, because FAILSHUT_REFERENCE is not set}"; set -o pipefail; \
	{ $(PARITY) -parallel 8 ./test/fixbroker $(PARITY_FLAGS) & \
	  fix=$$!; nice env $(PARITY) ./internal/testing/simtest/wholenode $(PARITY_FLAGS) & cluster=$$!; \
	  nice env $(PARITY) ./internal/testing/simulator/twin $(PARITY_FLAGS) -traces $(abspath bin/simulate); status=$$?; \
	  wait $$fix || status=$$?; wait $$cluster && exit $$status; } | grep -vE '^=== (RUN|PAUSE|CONT)'

# Runs the whole-node test $(1) with $(2) seeds and the flags $(3). A process simulates one cluster at a time, so two share the seeds.
define WHOLENODE
$(GO) test -vet=off -c -o bin/wholenode.test ./internal/testing/simtest/wholenode
@first=$(or $(SEED),1); count=$(or $(SEEDS),$(if $(SEED),1,$(2))); half=$$((count / 2)); set -o pipefail; \
cd internal/testing/simtest/wholenode; \
run() { [ $$2 = 0 ] || GOGC=400 "$(CURDIR)/bin/wholenode.test" -test.v -test.run '^$(1)$$' -seed $$1 -seeds $$2 \
  $(3) $(ARGS) | grep -vE '^(=== |    --- PASS)'; }; \
run $$first $$half & run $$((first + half)) $$((count - half)); status=$$?; wait $$! && exit $$status
endef

.PHONY: continuity
continuity:
	$(call WHOLENODE,TestContinuity,500,-continuity=$(or $(CONTINUITY),true))

.PHONY: partial-failures
partial-failures:
	$(call WHOLENODE,TestPartialFailures,1000)

.PHONY: crash
crash:
	$(GO) test -count=1 -timeout 3600s -v ./internal/testing/simtest -run 'CrashMatrix|Ambiguous|FillsOnce' -seeds $(or $(SEEDS),200) -outcomes 100000 -storms 10000

.PHONY: crash-each
crash-each: ## Crash the example strategies at every message and check that they recover
	FAILSHUT_SOAK=1 $(GO) test -count=1 -timeout 3600s -v ./strategy/strategytest -run 'TestCrossSurvives|TestQuoterSurvives' -args -cross 820 -quoter 425
	FAILSHUT_SOAK=1 $(GO) test -count=1 -timeout 3600s -v ./strategy/strategytest ./examples/twovenues ./examples/protoactor/follower -run 'RestartEndsLikeAPause|TestComparison'

.PHONY: random-trees
random-trees:
	@seed=$(SEED); seed=$${seed:-$$(date +%s)}; \
	echo "random trees: seed $$seed, $(TREES) trees; reproduce with make random-trees SEED=$$seed TREES=$(TREES)"; \
	$(TEST) -timeout 1800s ./supervision -run '^TestRandomTrees(Live)?$$' -v -args -seed $$seed -n $(TREES) -live $(TREES)

# Go's fuzzer sometimes returns the end of FUZZTIME as an error. That can hide only a failure that it was minimizing,
# whose input it saves.
.PHONY: fuzz-smoke
fuzz-smoke: ## Run each fuzz target briefly (FUZZTIME=5s)
	@set -eo pipefail; out=$$(mktemp -d); trap 'rm -rf "$$out"' EXIT; \
	for pkg in $$(grep -rl '^func Fuzz' --include='*_test.go' . | xargs -n1 dirname | sort -u); do \
	  $(GO) test -C $$pkg -vet=off -c $(FUZZBUILD) -ldflags=-s -o "$$out/test"; \
	  for target in $$(grep -ho '^func Fuzz[A-Za-z0-9]*' $$pkg/*_test.go | cut -c6-); do \
	    echo "fuzz $$pkg $$target"; \
	    fuzz="$$out/test -test.run ^$$ -test.fuzz ^$$target\$$ -test.fuzztime $(FUZZTIME) -test.fuzzminimizetime 1x -test.fuzzcachedir $$out/cache"; \
	    (cd $$pkg && $$fuzz) | tee "$$out/log" || { grep -qx '    context deadline exceeded' "$$out/log"; \
	      echo "the fuzzer reported its own time limit; checking the saved inputs"; (cd $$pkg && "$$out/test" -test.run "^$$target\$$"); }; \
	  done; done

.PHONY: mutants
mutants: ## Check that the tests catch injected bugs; writes bin/mutants.md (ONLY=M1,X2 selects bugs by ID)
	$(GO) run ./internal/testing/mutants -only "$(ONLY)"

.PHONY: soak
soak: ## Run the tests with more iterations, then the long simulations and fuzzing
	$(MAKE) soak-tests race soak-faults continuity random-trees fuzz-smoke

# The later steps of soak run these tests with at least as many iterations.
SOAKED_LATER := ExhaustiveLedger.* ExhaustiveReplication.* SeveralNodes SeveralNodesStayWithinTheLimit Ambiguous FillsOnce \
  Continuity PartialFailures RandomTakeovers RandomTreesLive RestartEndsLikeAPause KilledNodeLosesNothingThroughAdapter \
  FlattenSurvivesKills

.PHONY: soak-tests
soak-tests:
	FAILSHUT_SOAK=1 $(TEST) -timeout 3600s -skip '^Test($(subst $() ,|,$(SOAKED_LATER)))$$' $(SLOW_TESTS) ./...

# The kill tests mostly wait, so the simulations run beside them at a lower priority. Each simulation uses about one core.
.PHONY: soak-faults
soak-faults:
	$(MAKE) continuity-kills kills & nice $(MAKE) -j 2 prove crash crash-each; status=$$?; wait $$! && exit $$status

##@ Test real processes under faults

.PHONY: drills
drills: build ## Run the built-in fault injection scenarios, plus one that is meant to fail; writes bin/drills (ONLY=name selects a scenario)
	test/drills/run $(BIN) bin/drills $(ONLY)

.PHONY: kills
kills: ## Kill node and exchange processes, then check for lost or duplicate orders (KILLS=50; 20 for each adapter)
	$(GO) test -count=1 -timeout 3600s -v ./test/e2e -run 'TestNodeSurvivesKills|TestExchangeSurvivesKills' -args -kill-seed $(or $(SEED),0) -kills $(or $(KILLS),50)
	FAILSHUT_SOAK=1 $(GO) test -count=1 -timeout 3600s -v ./test/e2e -run 'TestKilledNodeLosesNothingThroughAdapter|TestMove|OperatorFence' -args -kill-seed $(or $(SEED),0) -kills $(or $(KILLS),20)
	FAILSHUT_SOAK=1 $(GO) test -count=1 -timeout 3600s -v ./test/e2e -run 'TestRestore|FlattenSurvivesKills|StaysStoppedAfterFailover' -args -kill-seed $(or $(SEED),0) -kills $(or $(KILLS),20)
	$(GO) test -count=1 -timeout 900s -v ./test/e2e -run TestFatalErrorStopsOnlyItsStrategy -args -crash.sites=handler,call,child

.PHONY: continuity-kills
continuity-kills: ## Check that strategies trade exactly through kill -9 of their node (KILLS=50)
	$(GO) test -vet=off -count=1 -timeout 3600s -parallel 4 -v ./test/e2e -run TestStrategiesContinueAfterKills -args -kill-seed $(or $(SEED),0) -kills $(or $(KILLS),50)

.PHONY: chaos
chaos: ## Inject faults into a three-node cluster; needs root on Linux (RUNS=1; ONLY=disk,killed selects scenarios)
	$(GO) build -o bin/chaos ./internal/testing/chaos
	bin/chaos -runs $(or $(RUNS),1) -only "$(ONLY)"

.PHONY: replay-soak
replay-soak: ## Trade on three nodes through a strategy crash and a failover, then replay the recordings (SOAK=10m sets the duration)
	$(GO) test -count=1 -timeout 0 -v ./test/e2e -run TestClusterTradingReplays -replay.duration $(or $(SOAK),10m)

.PHONY: upgrade-test
upgrade-test: ## Replace three nodes of each release one by one with this build while they trade (RELEASE=commit selects one)
	set -e; trap 'rm -rf bin/_release' EXIT; rm -rf bin/_release; \
	for release in $(RELEASE); do \
	  dir=bin/_release/$$release; mkdir -p $$dir; git archive $$release | tar -x -C $$dir; \
	  if grep -rqs 'StateVersion()' $$dir/strategy; then \
	    cp -R internal/testing/stepper $$dir/stepper; \
	    sed -i.orig -e 's|^import (|& "github.com/failshut/failshut/stepper"|' \
	      -e 's|failshut.Main(|&failshut.Strategy("stepper", stepper.New),|' $$dir/cmd/failshut/main.go; \
	  fi; \
	  if grep -rqs '^type Saved\[' $$dir/strategy; then \
	    cp -R testdata/027794f9/saver $$dir/saver; \
	    sed -i.orig -e 's|^import (.*|&; "github.com/failshut/failshut/saver"|' \
	      -e 's|failshut.Main(|&failshut.Strategy("saver", saver.New),|' $$dir/cmd/failshut/main.go; \
	  fi; \
	  if [ -f $$dir/strategy/exec_opening.go ] || [ -d $$dir/strategy/internal/opening ]; then \
	    cp -R testdata/26824195/opener $$dir/opener; \
	    sed -i.orig -e 's|^import (.*|&; "github.com/failshut/failshut/opener"|' \
	      -e 's|failshut.Main(|&failshut.Strategy("opener", opener.New),|' $$dir/cmd/failshut/main.go; \
	  fi; \
	  if [ -d $$dir/internal/node/workers ]; then \
	    cp -R testdata/7cbb47a4/guard $$dir/guard; \
	    sed -i.orig -e 's|^import (.*|&; "github.com/failshut/failshut/guard"|' \
	      -e 's|failshut.Main(|&failshut.Strategy("guard", guard.New), failshut.Strategy("sleeper", guard.NewSleeper),|' $$dir/cmd/failshut/main.go; \
	  fi; \
	  $(GO) build -C $$dir -buildvcs=false -o failshut ./cmd/failshut; \
	  FAILSHUT_RELEASE=$$dir $(GO) test -vet=off -count=1 -timeout 900s -v ./test/e2e -run TestRollingUpgrade; \
	done

##@ Test against other software

.PHONY: interop
interop: interop-clients ## Run interop-clients, then test FIX against QuickFIX C++, downloaded from Debian (SOAK=10m sets the soak test's duration)
	test -n "$$FAILSHUT_COUNTERPARTS" || internal/testing/counterparts/fetch $(COUNTERPARTS)
	export FAILSHUT_COUNTERPARTS=$${FAILSHUT_COUNTERPARTS:-$(abspath $(COUNTERPARTS))} FAILSHUT_INTEROP_REQUIRED=1; \
	$(GO) test -count=1 -timeout 1800s -v ./venues/fix -run 'TestAcceptance|TestInterop' && \
	$(GO) test -count=1 -timeout 600s -v ./feeds/fixmd -run TestInterop && \
	$(GO) test -count=1 -timeout 3600s -v ./orders/fix -run TestInterop -args -soak $(or $(SOAK),10m)

test/clients/node_modules/.package-lock.json: test/clients/package.json test/clients/package-lock.json
	cd test/clients && npm ci

.PHONY: interop-clients
interop-clients: test/clients/node_modules/.package-lock.json ## Run third-party venue clients from npm against the protocol mocks; needs Node.js and Linux user namespaces
	cd test/clients && npm run -s build
	FAILSHUT_CLIENTS=1 $(GO) test -vet=off -count=1 -timeout 900s -v ./test/clients

.PHONY: monitoring-test
monitoring-test: build ## Test the monitoring config in deploy/ with real Prometheus and Alertmanager; may copy Alertmanager's templates to /usr/share
	test/monitoring/fetch bin/monitoring
	FAILSHUT_MONITORING=$(abspath bin/monitoring) $(TEST) -timeout 900s -v ./test/monitoring

.PHONY: deploy-test
deploy-test: ## Run the packages and deployment files; needs root on Debian for amd64, and installs its tools (ONLY=packages,systemd,container,arm64,kubernetes)
	test/deploy/run "$(ONLY)"

.PHONY: otlp-test
otlp-test: build ## Check that the OpenTelemetry Collector's OTLP receiver accepts the traces of a demo run
	cd test/otlp && $(GO) test -count=1 -v ./...

.PHONY: alpaca-sdk-test
alpaca-sdk-test: ## Check that Alpaca's Go SDK can place, list and cancel orders and read fills at the Alpaca mock
	cd test/alpacasdk && $(GO) test -count=1 -v ./...

test/console/node_modules/.package-lock.json: test/console/package.json test/console/package-lock.json
	cd test/console && npm ci

.PHONY: console-test
console-test: build test/console/node_modules/.package-lock.json ## Test the web console in headless Chromium, installing it if needed (SCREENSHOTS=dir saves pictures)
	test/console/install-browser
	$(GO) build -o bin/plotter ./test/console/plotter
	cd test/console && $(if $(SCREENSHOTS),SCREENSHOTS=$(abspath $(SCREENSHOTS))) npm test

##@ Measure performance

# bench/README.md describes each benchmark and its variables. Its target is bench-NAME.
BENCHMARKS := go feeds instructions vectorbt dividends build isolation process chaos owner failover cluster peers breakers
COMMA := ,
SELECTED = $(or $(strip $(subst $(COMMA), ,$(ONLY))),go)
UNKNOWN = $(filter-out $(BENCHMARKS),$(SELECTED))

# The benchmarks run one after another, even with -j, so that they do not disturb each other.
.PHONY: bench
bench: ## Run all Go benchmarks, or others from bench/README.md (ONLY=instructions,failover selects them)
	$(if $(UNKNOWN),$(error ONLY=$(ONLY): unknown benchmark $(firstword $(UNKNOWN)); the names are: $(BENCHMARKS)))
	@set -e; for name in $(SELECTED); do $(MAKE) --no-print-directory bench-$$name ONLY=; done

.PHONY: bench-go
bench-go:
	$(GO) test -run '^$$' -bench . -benchmem -benchtime $(BENCHTIME) ./...

.PHONY: bench-feeds
bench-feeds:
	$(GO) test -run '^$$' -bench . -benchmem -benchtime $(BENCHTIME) -cpu 1 ./feeds/...

.PHONY: bench-isolation
bench-isolation:
	GO=$(GO) bench/isolation $(or $(RUNS),11) $(AT)

.PHONY: bench-process
bench-process: build
	$(BIN) bench tick --process --quiet --runs $(or $(RUNS),11)
	$(GO) test -vet=off -count=1 -timeout 1h -v ./test/processbench -rounds $(or $(RUNS),11)

.PHONY: bench-cluster
bench-cluster:
	FAILSHUT_BENCH_CLUSTER=1 $(GO) test -vet=off -count=1 -v ./test/e2e -run TestLargeClusterBenchmark

.PHONY: bench-failover
bench-failover:
	$(GO) test -vet=off -count=1 -v ./test/e2e -run TestFailoverBenchmark -failover-rounds $(or $(ROUNDS),6)

.PHONY: bench-owner
bench-owner:
	GOGC=100 $(GO) test -vet=off -count=1 -timeout 1h -parallel 3 -v ./test/e2e -run TestOwnerBenchmark -owner-rounds $(or $(ROUNDS),10) \
	  $(if $(ROWS),-owner-rows $(ROWS)) $(if $(ORDERS),-owner-orders $(ORDERS))

.PHONY: bench-chaos chaos-times
bench-chaos chaos-times:
	$(GO) build -o bin/chaos ./internal/testing/chaos
	bin/chaos -times -runs $(or $(RUNS),50) -only "$(or $(SCENARIOS),$(ONLY))"

.PHONY: bench-build
bench-build:
	GO=$(GO) bench/buildtime $(lastword $(RELEASE))

.PHONY: bench-peers
bench-peers:
	cd bench/peers && $(GO) vet ./... && $(GO) test ./... && $(GO) build -o ../../bin/peers/ ./cmd/...
	bin/peers/table -programs bin/peers -svg docs/mailboxes.svg $(PEERS)

bin/vectorbt/complete:
	micromamba create -q -y -p $(abspath bin/vectorbt) -c conda-forge vectorbt=0.28.2 'plotly<6' && touch $@

.PHONY: bench-vectorbt
bench-vectorbt: build $(if $(VECTORBT),,bin/vectorbt/complete)
	$(GO) test -vet=off -run '^$$' -bench AgainstVectorbt -benchtime $(or $(RUNS),11)x -timeout 3600s ./bench -python $(or $(VECTORBT),$(abspath bin/vectorbt/bin/python))

.PHONY: bench-dividends
bench-dividends: build
	$(GO) test -vet=off -run '^$$' -bench Dividends -benchtime $(or $(RUNS),11)x -timeout 3600s ./bench -dividends

bin/valgrind/complete:
	micromamba create -q -y -p $(abspath bin/valgrind) -c conda-forge valgrind && touch $@

VALGRIND ?= $(shell command -v valgrind)

.PHONY: bench-instructions
bench-instructions: $(if $(OF),,build) $(if $(VALGRIND),,bin/valgrind/complete)
	GO=$(GO) bench/instructions $(lastword $(RELEASE)) $(abspath $(or $(OF),$(BIN))) \
	  $(or $(VALGRIND),$(abspath bin/valgrind/bin/valgrind))

.PHONY: bench-breakers breakers
bench-breakers breakers:
	cd bench/breakers && $(GO) vet ./... && $(GO) test -count=1 -v ./...

##@ Generate files and packages

.PHONY: exports
exports: ## Rewrite tools/apicheck/exports.txt, the list of exported Go names
	$(GO) run -C tools ./apicheck -update ..

web/node_modules/.package-lock.json: web/package.json web/package-lock.json
	cd web && npm ci

.PHONY: web
web: web/node_modules/.package-lock.json ## Rebuild the JavaScript of the web console and of HTML reports; needs Node.js
	cd web && npm run -s build

.PHONY: charts
charts: ## Regenerate the READMEs and charts of the thundering herd and retry storm examples
	$(GO) run ./examples/herd --check --svg examples/herd/herd.svg --output page >examples/herd/README.md
	$(GO) run ./examples/retrystorm --check --svg examples/retrystorm/retrystorm.svg --output page >examples/retrystorm/README.md

GORELEASER ?= $(or $(shell command -v goreleaser),$(GO) run github.com/goreleaser/goreleaser/v2@v2.20.7)

.PHONY: packages
packages: ## Build archives for Linux and macOS, and .deb packages, in bin/dist
	GOGC=400 $(GORELEASER) release --snapshot --clean --timeout 2h

# The file is not named default.pgo, which every build would use. A build with a profile shares no compiled package with
# the tests.
.PHONY: profile
profile: ## Record cmd/failshut/release.pgo, the CPU profile that 'make packages' optimizes for
	mkdir -p bin/_profile
	$(GO) test -vet=off -run '^$$' -bench ReleaseProfile -benchtime 1x -o bin/_profile/ -outputdir $(abspath bin/_profile) -cpuprofile cpu ./bench
	$(GO) run -C tools ./trimprofile <bin/_profile/cpu >bin/_profile/trimmed
	mv bin/_profile/trimmed cmd/failshut/release.pgo
