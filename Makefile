# `make demo` and `make test` do all of their own set-up.

# Cross-module optimisation, without run-time checks of exclusive access, which the tests make. Similar functions are
# not merged, or the codecs of two dialects would become one that calls through pointers. A cached manifest would name
# the commit of an earlier build (Package.swift).
RELEASE := --manifest-cache none -c release -Xswiftc -cross-module-optimization -Xswiftc -enforce-exclusivity=unchecked \
	-Xswiftc -Xllvm -Xswiftc -swiftmergefunc-threshold=0

# Line tables are enough for backtraces. Plain `swift build` keeps all debug information.
DEBUG := -debug-info-format none -Xswiftc -gline-tables-only

PARTS := core bridge relay decoder outages upgrade command

# `longSuites` of Package.swift, by the way in which they run. DocumentationTests checks that none is left out.
ENGINES := ClusterServices|Rehearsal|RingGateway|RingRelay|Sides|Simulation|TotemNode
# These have no timer, so they can run however slowly.
COMPUTING := $(ENGINES)|Crossing|Dissection|Fixtures|Fuzz|OutageAnalysis|TotemWire|WiresharkPlugin
PROGRAMS := Laboratory|Program
LONG := $(COMPUTING)|$(PROGRAMS)|Compatibility|Interop

# `make test-interop` runs these one after the other, and then its other suites: all at once, their daemons starve two cores.
RINGS := ^InteropTests\.RingInteropTests
BRIDGES := ^InteropTests\.Bridge

FULL_BUILD := env RINGBRIDGE_OPTIMISED=1 RINGBRIDGE_SUITES=all
RUN_TESTS := $(FULL_BUILD) swift test --scratch-path .build-test --skip-build

.PHONY: help setup-interop build build-tests demo check test test-long test-interop test-all test-faults test-upgrade campaign test-machines fuzz sanitize \
	test-patching test-bridged measure-rates lint package test-package test-reproducible bench bench-decode clean
# Suites must not overlap: those that compute take all processors, and real daemons have real-time priority. Beside either, programs miss
# their timers.
.NOTPARALLEL:

help:
	@echo "make demo   build, and upgrade a small cluster on the loopback interface"
	@echo "make test   build, and run the quick tests of all parts"
	@echo "make test PART=NAME  build and test one part: $(PARTS)"
	@echo "make test SUITES=A,B  build and run only these suites, quick or long"
	@echo "make test TESTS=PATTERN  the matching tests of PART or SUITES, or else of the full test build"
	@echo "make test-long  the simulator, the fixture library, fuzz seeds, programs, earlier releases and the judges"
	@echo "make test-interop  real corosync in namespaces, and Pacemaker's schedulers (root)"
	@echo "make test-all  test, test-long and test-interop"
	@echo "make test-faults  named faults of relay, guard and status on real daemons (root); CASES=..., OPTIONS=..."
	@echo "make test-upgrade  ringbridge upgrade over ssh on real daemons (root); CASES=... or SEEDS=a..b, OPTIONS=..."
	@echo "make test-patching  patch runs with real apt, dnf and zypper (root); CASES=..., OPTIONS=..."
	@echo "make test-bridged  from cman to real Pacemaker through the bridge (root); CASES=... or SEEDS=a..b, OPTIONS=..."
	@echo "make test-migration  ringbridge upgrade from cman and rgmanager to real Pacemaker (root); CASES=..., OPTIONS=..."
	@echo "make test-conversion  converted cluster.conf files in Pacemaker's schedulers (root); OPTIONS=..."
	@echo "make campaign  seeded faults on real daemons (root); SEEDS=a..b, OPTIONS=..."
	@echo "make measure-rates  the published rates: campaign, driver and outages (root, hours); SEEDS=a..b, OPTIONS=..."
	@echo "make test-machines  the package on guests with SBD, the DLM and GFS2 (root); SCENARIOS=..."
	@echo "make check  test and lint, with warnings as errors"
	@echo "make build  the program: .build/release/ringbridge"
	@echo "make package  the static executable, its packages, an SBOM and SHA256SUMS, in dist/"
	@echo "make test-package  build the packages, and install, upgrade and remove them (root); PROGRAM=FILE skips the build"
	@echo "make test-reproducible  build the packages again in a fresh clone, and compare them with dist/"
	@echo "make lint   check the formatting and imports of Swift, and Python and shell scripts"
	@echo "make check-api  compare the libraries' API with that of the last release"
	@echo "make fuzz   every parser and engine, for MINUTES=n in all"
	@echo "make sanitize  tests of whole programs under the address and thread sanitisers"
	@echo "make bench  the benchmarks"
	@echo "make bench-decode  the decoder against tshark and tcpdump"

build:
	@scripts/setup build
	swift build $(RELEASE) $(FLAGS) --product ringbridge

# Not optimised: built in a third of the time, and fast enough for six nodes.
demo:
	@scripts/setup build
	swift build $(DEBUG) --product ringbridge
	.build/debug/ringbridge demo

# The full test build: a debug build of all suites, with all its checks, whose hot modules are optimised (Package.swift).
build-tests:
	@scripts/setup long
	$(FULL_BUILD) swift build --scratch-path .build-test --build-tests $(DEBUG)

# TESTS alone can match any suite.
FULL ?= $(if $(PART)$(SUITES),,$(TESTS))

ifneq ($(FULL),)
test: build-tests
	$(if $(PART)$(SUITES),$(error FULL=1 builds all parts and suites; choose tests with TESTS=PATTERN))
	$(RUN_TESTS) $(if $(TESTS),--filter '$(TESTS)',--skip '^($(LONG))Tests\.')
else
test:
	$(if $(filter-out $(PARTS),$(PART))$(word 2,$(PART)),$(error PART must be one of: $(PARTS)))
	@scripts/setup test
	RINGBRIDGE_PART=$(PART) RINGBRIDGE_SUITES=$(SUITES) swift test $(DEBUG) $(if $(TESTS),--filter '$(TESTS)')
endif

.PHONY: test-untimed test-timed test-programs test-records
test-long: test-untimed test-timed

# The driver's suite is here for its exhaustive tests, which plain `make test` skips.
test-untimed: build-tests
	$(RUN_TESTS) --filter '^($(COMPUTING)|UpgradeDriver)Tests\.'

test-timed: test-programs test-records

test-programs: build-tests
	$(RUN_TESTS) --filter '^CompatibilityTests\.'
	scripts/test-live '^($(PROGRAMS))Tests\.' -- $(RUN_TESTS)

# The judges, and the files of earlier releases. They need only one processor, so CI starts its idle work before them.
test-records: build-tests
	python3 -m unittest discover -s lab/tests -t .

setup-interop:
	@scripts/setup interop

test-interop: setup-interop build-tests
	scripts/test-live '$(RINGS)' -- $(RUN_TESTS)
	scripts/test-live '$(BRIDGES)' -- $(RUN_TESTS)
	scripts/test-live '^InteropTests\.' '$(RINGS)|$(BRIDGES)' -- $(RUN_TESTS)

test-all: setup-interop
	@$(MAKE) --no-print-directory FULL=1 test test-long test-interop

test-faults: setup-interop build-tests
	python3 -m lab.regressions $(OPTIONS) $(foreach case,$(CASES),'$(case)')

test-upgrade: setup-interop build-tests
	python3 -m lab.driver $(if $(SEEDS),--seeds $(SEEDS)) $(OPTIONS) $(foreach case,$(CASES),'$(case)')

.PHONY: test-conversion
test-conversion: setup-interop build-tests
	python3 -m lab.conversion --plan $(OPTIONS)
	python3 -m unittest lab.conversion.test_judge lab.conversion.test_plan

test-patching: setup-interop build-tests
	python3 -m lab.patching $(if $(SEEDS),--seeds $(SEEDS)) $(OPTIONS) $(foreach case,$(CASES),'$(case)')

test-bridged: setup-interop build-tests
	python3 -m lab.bridged $(if $(SEEDS),--seeds $(SEEDS)) $(OPTIONS) $(foreach case,$(CASES),'$(case)')

.PHONY: test-migration
test-migration: setup-interop build-tests
	python3 -m lab.migration $(OPTIONS) $(foreach case,$(CASES),'$(case)')

campaign: setup-interop build-tests
	python3 -m lab.campaign $(if $(SEEDS),--seeds $(SEEDS)) $(OPTIONS)

# A failure in one program must not cost the figures of the others. Repeat the command to resume.
measure-rates: OUTAGES = .build/outages/$(SEEDS)
measure-rates: setup-interop build-tests
	$(if $(SEEDS),,$(error name the seeds, as in SEEDS=1..200))
	status=0; \
	python3 -m lab.campaign --seeds $(SEEDS) $(OPTIONS) || status=1; \
	python3 -m lab.driver --seeds $(SEEDS) $(OPTIONS) || status=1; \
	python3 -m lab.outages --seeds $(SEEDS) --output $(OUTAGES) $(OPTIONS) || status=1; \
	python3 -m lab.outages.judge $(OUTAGES) || status=1; \
	exit $$status

# The guests' switch comes from ringbridge-lab, which is part of the test build.
test-machines: setup-interop build-tests package
	python3 -m lab.machines $(SCENARIOS)

.PHONY: release-check
release-check: test-faults test-upgrade test-patching test-bridged campaign
	RINGBRIDGE=$(CURDIR)/.build-test/debug/ringbridge scripts/test-guide

check: export RINGBRIDGE_STRICT = 1
check: test lint

MINUTES ?= 12

fuzz:
	@scripts/setup build
	scripts/fuzz all $$(($(MINUTES) * 60))

sanitize: build-tests
	scripts/sanitize address
	scripts/sanitize thread

lint:
	swift format lint --strict --parallel --recursive Package.swift Sources Tests Benchmarks Fuzzing
	scripts/lint
	scripts/check-imports

.PHONY: check-api
check-api:
	@scripts/setup build
	scripts/check-api ccf11bb

package:
	@scripts/setup package
	scripts/package

# It compiles the whole program a second time, so CI leaves it out.
test-package:
	@scripts/setup test-package
	scripts/test-package $(if $(PROGRAM),--program '$(PROGRAM)')

test-reproducible: package
	scripts/test-reproducible

bench:
	@scripts/setup build
	RINGBRIDGE_INTERNALS=1 swift run $(RELEASE) --package-path Benchmarks Benchmarks
	scripts/test-consumer --speed

bench-decode: build
	scripts/bench-decode

clean:
	swift package clean
