# Everything a newcomer or a machine runs. `make` alone prints this list.
SHELL := /bin/bash
.DEFAULT_GOAL := help
GO ?= go
BIN := bin/failshut
COUNTERPARTS := bin/counterparts
ARGS ?=
FUZZTIME ?= 5s
FUZZBUILD ?= -fuzz=.
RELEASE := f967196
BENCHTIME ?= 1s
PEERS ?=
SEED ?=
TREES ?= 15000
ONLY ?=

# Recordings are found, never shipped: tests that need one skip loudly when they are not beside the project.
DATA := $(wildcard ../shared/data/open)
ifneq ($(DATA),)
export FAILSHUT_DATA ?= $(abspath $(DATA))
endif

LINT = $(GO) tool -modfile=tools/go.mod golangci-lint

# Many tests wait for processes and timers, so more of them run at once than a small machine has cores.
# `make lint` runs vet.
TEST = GOGC=400 $(GO) test -vet=off -count=1 -p 3 -parallel 8

.PHONY: help
help: ## this list
	@awk -F':.*## ' '/^[a-z-]+:.*## /{printf "  make %-13s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: build
build: ## the binary, bin/failshut
	$(GO) build -o $(BIN) ./cmd/failshut

.PHONY: demo
demo: ARGS = --for 10s
demo: build ## the main job: everything in one process on an embedded exchange (ARGS="--for 10s"; ARGS= until Ctrl-C)
	$(BIN) demo $(ARGS)

.PHONY: test
test: ## every test; recordings that are not there are skipped and counted
	@list=$$(mktemp); status=0; \
	FAILSHUT_SKIPPED_LIST=$$list $(TEST) -timeout 900s ./... || status=$$?; \
	sort -u $$list; echo "recordings not found: $$(wc -l <$$list) tests skipped"; rm -f $$list; exit $$status

RACE = GOGC=400 $(GO) test -race -gcflags=./...=-dwarf=false -vet=off -short -count=1 -parallel 2 -timeout 1800s
RACE_NODE_TESTS := TestANodeTradesOverFIX|TestFIXResetByOperator|TestNodeTakesSplit|TestRollOutOfRiskControls|TestTheDropCopyFinds|TestATripOfTheFirm|TestAScrapeShows|TestADiskThatHangsShuts

.PHONY: race
race: ## run the short tests under the race detector, except in packages that use one goroutine
	$(RACE) $$($(GO) list ./... | grep -vE '/(internal/testing/simtest|feeds/itch|feeds/judge)$$')

.PHONY: race-smoke
race-smoke: ## run the concurrent core and a few whole-node tests under the race detector
	$(RACE) ./mailbox ./actors ./supervision ./cluster/... ./feeds ./orders/fix ./internal/control
	$(RACE) ./internal/node -run '^($(RACE_NODE_TESTS))'

.PHONY: lint
lint: ## the linters of .golangci.yml, pinned in tools/go.mod, the modules in bench included
	$(LINT) run ./...
	cd bench/peers && $(GO) tool -modfile=../../tools/go.mod golangci-lint run ./...
	cd bench/breakers && $(GO) tool -modfile=../../tools/go.mod golangci-lint run ./...

.PHONY: apicheck
apicheck: ## check that the public Go API is compatible with the release
	GO=$(GO) tools/apicheck $(RELEASE)

.PHONY: soak
soak: ## run the tests with large counts, then the long simulations and fuzzing
	FAILSHUT_SOAK=1 $(TEST) -timeout 3600s ./...
	$(MAKE) race random-trees crash-each crash prove kills fuzz-smoke

.PHONY: fuzz-smoke
fuzz-smoke: ## every fuzz target for FUZZTIME (5s)
	@set -e; out=$$(mktemp -d); trap 'rm -rf "$$out"' EXIT; \
	for pkg in $$(grep -rl '^func Fuzz' --include='*_test.go' . | xargs -n1 dirname | sort -u); do \
	  $(GO) test -vet=off -c $(FUZZBUILD) -ldflags=-s -o "$$out/test" $$pkg; \
	  for target in $$(grep -ho '^func Fuzz[A-Za-z0-9]*' $$pkg/*_test.go | cut -c6-); do \
	    echo "fuzz $$pkg $$target"; \
	    fuzz="$$out/test -test.run ^$$ -test.fuzz ^$$target\$$ -test.fuzztime $(FUZZTIME) -test.fuzzminimizetime 1x -test.fuzzcachedir $$out/cache"; \
	    (cd $$pkg && $$fuzz) || { echo "again: the end of the time may fail a run by itself; a finding is kept and fails again"; (cd $$pkg && $$fuzz); }; \
	  done; done

.PHONY: random-trees
random-trees: ## TREES (15000: a million steps) random trees, decided alone and living, from SEED (by the clock)
	@seed=$(SEED); seed=$${seed:-$$(date +%s)}; \
	echo "random trees: seed $$seed, $(TREES) of them; again with make random-trees SEED=$$seed TREES=$(TREES)"; \
	$(TEST) -timeout 1800s ./supervision -run '^TestRandomTrees(Live)?$$' -v -args -seed $$seed -n $(TREES) -live $(TREES)

.PHONY: crash-each
crash-each: ## cross and quoter broken at every one of a thousand messages (about a minute on two idle cores)
	FAILSHUT_SOAK=1 $(GO) test -count=1 -timeout 900s -v ./strategy/strategytest -run 'TestCrossSurvives|TestQuoterSurvives' -args -cross 820 -quoter 425

.PHONY: crash
crash: ## the order side of a node ended at each of its points (SEEDS=200), answers lost 10^5 times, 10^4 storms of reports; prints its tables
	$(GO) test -count=1 -timeout 3600s -v ./internal/testing/simtest -run 'CrashMatrix|Ambiguous|FillsOnce' -seeds $(or $(SEEDS),200) -outcomes 100000 -storms 10000

.PHONY: prove
prove: ## that no more can arise than the limits admit: every state of a small world (STATES=500000, for each of two limits), 10^6 steps of three nodes on a bad log, of their risk alone and of whole nodes at one exchange, and an hour (VIRTUAL=1h) of real clusters in virtual time, with what their clients saw; prints what it saw
	GOGC=400 $(GO) test -count=1 -timeout 1200s -v ./risk -run 'Exhaustive|SeveralNodes' -args -states $(or $(STATES),500000) -nodes.seeds 200 -nodes.steps 5000
	GOGC=400 $(GO) test -count=1 -timeout 1200s -v ./internal/testing/simtest -run 'SeveralNodes$$' -args -fleet.seeds 200 -fleet.steps 5000
	$(GO) test -count=1 -timeout 1200s -v ./cluster -run 'Synctest|DoesTwice|RT1Unknown' -args -virtual $(or $(VIRTUAL),1h) -cuts 1000

.PHONY: mutants
mutants: ## defects put into risk, orders and cluster, one after the other, each of which a test has to find; writes risk/MUTANTS.md (ONLY=M1,X2: these alone)
	$(GO) run ./internal/testing/mutants -only "$(ONLY)"

.PHONY: kills
kills: ## a node killed KILLS times in either mode of durability, and its exchange as often, over FIX and the datagram feed; the ledger judges (KILLS=50)
	$(GO) test -count=1 -timeout 3600s -v ./test/e2e -run 'TestANodeThatIsKilled|TestAnExchangeThatIsKilled' -args -kill-seed $(or $(SEED),0) -kills $(or $(KILLS),50)

.PHONY: chaos
chaos: build ## an exchange and three nodes as processes, harmed in each way of a table; the ledger judges; root on Linux (RUNS=1, ONLY="disk,killed")
	$(GO) build -o bin/chaos ./internal/testing/chaos
	bin/chaos -runs $(or $(RUNS),1) -only "$(ONLY)"

.PHONY: chaos-times
chaos-times: build ## how long their gates take to shut and to open, RUNS (50) times in one cluster; root on Linux
	$(GO) build -o bin/chaos ./internal/testing/chaos
	bin/chaos -times -runs $(or $(RUNS),50) -only "$(ONLY)"

.PHONY: interop
interop: ## our FIX against what others wrote: all definitions of QuickFIX, and its programs in C++, which it fetches from Debian (SOAK=10m)
	test -n "$$FAILSHUT_COUNTERPARTS" || internal/testing/counterparts/fetch $(COUNTERPARTS)
	export FAILSHUT_COUNTERPARTS=$${FAILSHUT_COUNTERPARTS:-$(abspath $(COUNTERPARTS))} FAILSHUT_INTEROP_REQUIRED=1; \
	$(GO) test -count=1 -timeout 1800s -v ./venues/fix -run 'TestAcceptance|TestInterop' && \
	$(GO) test -count=1 -timeout 3600s -v ./orders/fix -run TestInterop -args -soak $(or $(SOAK),10m)

.PHONY: bench
bench: ## every Go benchmark with its allocations (BENCHTIME)
	$(GO) test -run '^$$' -bench . -benchmem -benchtime $(BENCHTIME) ./...

.PHONY: bench-feeds
bench-feeds: ## messages a second of the feeds on one core; the book of ITCH beside the one that one would write first
	$(GO) test -run '^$$' -bench . -benchmem -benchtime $(BENCHTIME) -cpu 1 ./feeds/...

.PHONY: charts
charts: ## the pages and charts of the demonstrations in docs/, from their seeds; tests hold them against the code
	$(GO) run ./examples/herd --check --svg docs/herd.svg --output page >docs/herd.md
	$(GO) run ./examples/retrystorm --check --svg docs/retrystorm.svg --output page >docs/retrystorm.md

.PHONY: bench-peers
bench-peers: ## channels, this project and other actor libraries under one load (PEERS="-runs 5 -duration 10s -json FILE")
	cd bench/peers && $(GO) vet ./... && $(GO) test ./... && $(GO) build -o ../../bin/peers/ ./cmd/...
	bin/peers/table -programs bin/peers $(PEERS)

.PHONY: breakers
breakers: ## this project's breakers, budgets and bulkheads and those of other libraries in the same traps, as a table
	cd bench/breakers && $(GO) vet ./... && $(GO) test -count=1 -v ./...

.PHONY: check
check: lint apicheck test race-smoke ## what to run before a push
