# `make demo` and `make test` do all of their own set-up.

SHELL := bash
.SHELLFLAGS := -o pipefail -c

# Without run-time checks of exclusive access, which the tests make. A cached manifest would name the commit of an earlier
# build (Package.swift).
RELEASE = --manifest-cache none -c release -Xswiftc -enforce-exclusivity=unchecked $(shell scripts/compiler-options release)
# For a short first build. Plain `swift build` is better for a debugger, and recompiles less after an edit.
DEBUG = -debug-info-format none $(shell scripts/compiler-options debug)
# With those options, the compiler prints this for every module, and has no switch for it.
QUIET := 2>&1 | sed -u '/^remark: Incremental compilation has been disabled/d'

# The suites in whose directories these paths are.
suites_of = $(sort $(foreach path,$1,$(patsubst %Tests,%,$(filter %Tests,$(word 3,$(subst /, ,$(path)))))))
comma := ,
list = $(subst $(comma), ,$1)

PARTS := protocols core bridge relay simulator decoder conformance outages upgrade command
ALL_SUITES := $(call suites_of,$(wildcard Tests/*/*Tests))
# These run programs with real timers.
TIMED_SUITES := Compatibility Interop Laboratory Program
# These would add much to the time that plain `make test` compiles, and their parts have other suites.
COSTLY_SUITES := ClusterServices Compat Consumer Fixtures Fuzz MonitorProgram OutageAnalysis Rehearsal \
	RequirementChecks RingGateway RingRelay RingbridgeTesting WiresharkPlugin
QUICK_SUITES := $(filter-out $(TIMED_SUITES) $(COSTLY_SUITES),$(ALL_SUITES))
# Those of which plain `make test` leaves anything out (Tests/Core/TestSupport/TestSample.swift).
LONG_SUITES = $(sort $(TIMED_SUITES) $(COSTLY_SUITES) \
	$(call suites_of,$(shell grep -rlE --include='*.swift' '\.(slow|sampled|lazilySampled)\b' Tests)))
# A pattern for the tests of these suites.
tests_of = ^($(subst $() ,|,$(strip $1)))Tests\.

# `make test-interop` runs these one after the other, and then its other suites: all at once, their daemons starve two cores.
RINGS := ^InteropTests\.RingInteropTests
BRIDGES := ^InteropTests\.Bridge

# A number lets the slow tests try only that part of their seeds, moments and captures, as in CI.
SAMPLE ?= all
# Unlike --build-tests, this builds only what the suites import.
BUILD_SUITES = swift build $(DEBUG) --disable-xctest --product ringbridgePackageTests
RUN_SUITES := swift test --skip-build --disable-xctest
# `swift test` succeeds with a filter that matches nothing.
NEEDS_MATCH := 2>&1 | awk '{ print; fflush() } /Test run with 0 tests/ { none = 1 } \
	END { if (none) print "no test matches TESTS"; exit none }'
RUN_TESTS = env RINGBRIDGE_SAMPLE=$(SAMPLE) $(RUN_SUITES) --scratch-path .build-test

.PHONY: help setup-interop build build-tests demo check test test-long test-interop test-all fuzz sanitize lint package \
	test-package test-reproducible bench bench-commands clean
# Suites must not overlap: those that compute take all processors, and real daemons have real-time priority. Beside either, programs miss
# their timers.
.NOTPARALLEL:

help:
	@echo "make demo   build the bridge, and upgrade a node of a small cluster on the loopback interface; OPTIONS=--verbose"
	@echo "make debug  the whole program, built quickly: .build/debug/ringbridge"
	@echo "make test   build, and run the quick tests of all parts"
	@echo "make test PART=NAME  build and test one part: $(PARTS)"
	@echo "make test SUITES=A,B  build and run only these suites, with their slow tests"
	@echo "make test TESTS=PATTERN  the matching tests of PART or SUITES, or else of the full test build"
	@echo "make test-long  the simulator, the fixture library, fuzz seeds, programs, earlier releases and the judges; SAMPLE=n"
	@echo "make test-interop  real corosync in namespaces, and Pacemaker's schedulers (root)"
	@echo "make test-all  test, test-long and test-interop"
	@echo "make cases  the laboratory's cases for the files that you have changed (root); CASES=..., SEED=n, OPTIONS=--list"
	@echo "make release-check  the gate of a release, on the package (root, two hours); CASES=..., OPTIONS=--list"
	@echo "make soak   all other cases, for MINUTES=n (root); CASES=..., OPTIONS=--list"
	@echo "make test-conversion  converted cluster.conf files in Pacemaker's schedulers (root); OPTIONS=..."
	@echo "make check  test and lint, with warnings as errors"
	@echo "make build  the program: .build/release/ringbridge"
	@echo "make install  the program, its units, manual and fixtures; PREFIX=/usr/local, DESTDIR=..."
	@echo "make package  the static executable, its packages, an SBOM and SHA256SUMS, in dist/"
	@echo "make test-package  build the packages, and install, upgrade and remove them (root); PROGRAM=FILE skips the build"
	@echo "make test-reproducible  build the packages again in a fresh clone, and compare them with dist/"
	@echo "make lint   check the formatting and imports of Swift, and Python and shell scripts"
	@echo "make fuzz   every parser and engine, for MINUTES=n in all"
	@echo "make sanitize  tests of whole programs under the address and thread sanitisers"
	@echo "make bench  the benchmarks"
	@echo "make bench-commands  every offline command and output format, beside tshark"

build:
	@scripts/setup build
	RINGBRIDGE_COLD_OPTIONS="$$(scripts/compiler-options cold)" swift build $(RELEASE) $(FLAGS) --product ringbridge

# Not optimised, which is fast enough for six nodes.
demo: CAPTURE := captures/bridge/kernel-messages.pcap.gz
demo:
	@scripts/setup build
	@swift build $(DEBUG) --product ringbridge-demo $(QUIET)
	@.build/debug/ringbridge-demo $(CAPTURE) $(CAPTURE:.pcap.gz=.key) $(OPTIONS)
	@echo
	@echo "To build the whole program quickly, with that command and a demo of the relay and the driver:"
	@echo "    make debug && .build/debug/ringbridge demo"

.PHONY: debug
debug:
	@scripts/setup build
	@swift build $(DEBUG) --product ringbridge $(QUIET)

# TESTS alone can match any suite.
FULL ?= $(if $(PART)$(SUITES),,$(TESTS))

# The full test build: a debug build, with all its checks, whose hot modules are optimised (Package.swift).
# CI sets PREPARED once it has that build.
build-tests:
ifndef PREPARED
	@scripts/setup long
	@RINGBRIDGE_OPTIMISED=1 RINGBRIDGE_SUITES='$(if $(FULL),,$(LONG_SUITES))' $(BUILD_SUITES) --scratch-path .build-test $(QUIET)
endif

ifneq ($(FULL),)
# CI runs the long suites whole in another step.
test: CHOSEN = $(filter-out $(if $(PREPARED),$(LONG_SUITES)),$(QUICK_SUITES))
test: build-tests
	$(if $(PART)$(SUITES),$(error FULL=1 builds all parts and suites; choose tests with TESTS=PATTERN))
	$(RUN_TESTS) --filter '$(or $(TESTS),$(call tests_of,$(CHOSEN)))' $(NEEDS_MATCH)
else
test: OF_PART = $(if $(PART),$(filter-out $(TIMED_SUITES),$(call suites_of,$(shell find Tests -ipath 'Tests/$(PART)/*' -prune))))
test: CHOSEN = $(or $(call list,$(SUITES)),$(OF_PART),$(QUICK_SUITES))
test:
	$(if $(filter-out $(PARTS),$(PART))$(word 2,$(PART)),$(error PART must be one of: $(PARTS)))
	$(if $(filter-out $(ALL_SUITES),$(CHOSEN)),$(error SUITES must be among: $(ALL_SUITES)))
	@scripts/setup test
	@RINGBRIDGE_SUITES='$(CHOSEN)' $(BUILD_SUITES) $(QUIET)
	$(if $(SUITES),RINGBRIDGE_SAMPLE=$(SAMPLE) )$(RUN_SUITES) $(if $(TESTS),--filter '$(TESTS)' $(NEEDS_MATCH))
endif

.PHONY: test-untimed test-timed test-programs test-records
test-long: test-untimed test-timed

# These have no timer, so they can run however slowly. `swift test` would keep all other tests waiting for its lock.
test-untimed: CHOSEN = $(filter-out $(TIMED_SUITES) $(call list,$(EXCEPT)),$(or $(call list,$(SUITES)),$(LONG_SUITES)))
test-untimed: build-tests
	env RINGBRIDGE_SAMPLE=$(SAMPLE) .build-test/debug/ringbridgePackageTests.xctest --testing-library swift-testing \
		--filter '$(call tests_of,$(CHOSEN))'

test-timed: test-programs test-records

test-programs: build-tests
	$(RUN_TESTS) --filter '$(call tests_of,Compatibility)'
	scripts/test-live '$(call tests_of,Laboratory Program)' -- $(RUN_TESTS)

# The judges, and the files of earlier releases.
test-records: build-tests
	RINGBRIDGE_SAMPLE=$(SAMPLE) python3 -m unittest discover -s lab/tests -t .

setup-interop:
	@scripts/setup interop

.PHONY: test-rings
test-rings: setup-interop build-tests
	scripts/test-live '$(RINGS)' -- $(RUN_TESTS)

test-interop: test-rings
	scripts/test-live '$(BRIDGES)' -- $(RUN_TESTS)
	scripts/test-live '^InteropTests\.' '$(RINGS)|$(BRIDGES)' -- $(RUN_TESTS)

test-all: test test-long test-interop

.PHONY: test-conversion
test-conversion: setup-interop build-tests
	python3 -m lab.conversion --plan $(OPTIONS)
	python3 -m lab.conversion.recovery $(if $(filter-out all,$(SAMPLE)),--sample)
	python3 -m unittest lab.conversion.test_judge lab.conversion.test_plan lab.conversion.test_devices lab.conversion.test_ports \
		lab.conversion.test_failed_stop lab.conversion.test_local_files lab.conversion.test_boot_check \
		lab.conversion.test_common_trees lab.conversion.test_keyrings lab.isolation.test_starts lab.sweep.test_secrets

.PHONY: cases release-check soak setup-cases
cases:
	@exec python3 -m lab.release_check cases $(addprefix --seed=,$(SEED)) $(OPTIONS) $(foreach case,$(CASES),'$(case)')

release-check:
	@exec python3 -m lab.release_check gate $(OPTIONS) $(foreach case,$(CASES),'$(case)')

soak:
	@exec python3 -m lab.release_check soak $(addprefix --minutes=,$(MINUTES)) $(OPTIONS) $(foreach case,$(CASES),'$(case)')

# What the gate and the soak need besides the package.
setup-cases:
	@scripts/setup test-package
	@scripts/setup containers
	@swift build $(DEBUG) --product ringbridge-lab $(QUIET)

check: export RINGBRIDGE_STRICT = 1
check: test lint

fuzz: MINUTES ?= 12
fuzz:
	@scripts/setup build
	scripts/fuzz all $$(($(MINUTES) * 60))

sanitize: build-tests
	scripts/sanitize address
	scripts/sanitize thread

lint:
	swift format lint --strict --parallel --recursive Package.swift Plugins Sources Tests Benchmarks Fuzzing
	scripts/lint
	scripts/check-imports

package:
	@scripts/setup package
	scripts/package

PREFIX ?= /usr/local
# Only the static executable can be uploaded to the nodes, and only Debian has all the libraries for it.
INSTALLED = $(or $(PROGRAM),$(if $(wildcard /etc/debian_version),dist/ringbridge,.build/release/ringbridge))

.PHONY: install
install: $(INSTALLED)
	scripts/install-files '$<' '$(PREFIX)' '$(DESTDIR)'

# These are files, so that `sudo make install` needs no Swift after a build as another user.
SOURCES := Package.swift $(if $(filter install,$(MAKECMDGOALS)),$(shell find Sources Plugins))
dist/ringbridge: $(SOURCES)
	$(MAKE) package
.build/release/ringbridge: $(SOURCES)
	$(MAKE) build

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

bench-commands: build
	scripts/bench-commands

clean:
	swift package clean
