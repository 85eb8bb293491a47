# `make demo` and `make test` do all of their own set-up.

# Modules optimised as one program, without run-time checks of exclusive access: tests make those. Functions that are alike are not merged:
# the codecs of two dialects would be one that calls through pointers. A manifest from the cache would name the commit of an earlier build
# (Package.swift).
RELEASE := --manifest-cache none -c release -Xswiftc -cross-module-optimization -Xswiftc -enforce-exclusivity=unchecked \
	-Xswiftc -Xllvm -Xswiftc -swiftmergefunc-threshold=0

# Suites that take long, or need programs and namespaces: `make check` leaves them to `make test`.
LONG := Compatibility|Dissection|Fixtures|Interop|Program|Sides|Simulation|WiresharkPlugin
# Suites that run the program on the loopback interface.
PROGRAMS := Compatibility|Program

RUN_TESTS := RINGBRIDGE_OPTIMISED=1 swift test --scratch-path .build-test --skip-build

.PHONY: help build build-tests demo check test fuzz sanitize lint package bench bench-decode clean

help:
	@echo "make demo   build, and upgrade a small cluster on the loopback interface"
	@echo "make test   build, and run every test; TESTS=NAME runs those whose names match"
	@echo "make check  debug build of what changed, the quick unit tests, formatting"
	@echo "make build  the program: .build/release/ringbridge"
	@echo "make package  one static executable, and packages of it, in dist/"
	@echo "make lint   check the formatting of Swift, and Python and shell scripts"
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
	swift build --product ringbridge
	.build/debug/ringbridge demo

# A debug build, with all its checks, whose hot modules are optimised (Package.swift).
build-tests:
	@scripts/setup test
	RINGBRIDGE_OPTIMISED=1 swift build --scratch-path .build-test --build-tests

# One kind after the other: tests that compute take all processors, and real daemons have real-time priority. Beside either, programs miss
# their timers.
test: build-tests
ifdef TESTS
	$(RUN_TESTS) --filter '$(TESTS)'
else
	$(RUN_TESTS) --skip '^($(PROGRAMS)|Interop)Tests\.'
	$(RUN_TESTS) --filter '^($(PROGRAMS))Tests\.'
	$(RUN_TESTS) --filter '^InteropTests\.'
endif

check:
	@scripts/setup build
	swift build --build-tests
	swift test --skip-build --skip '^($(LONG))Tests\.'
	@$(MAKE) --no-print-directory lint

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

package:
	@scripts/setup build
	scripts/package

bench:
	@scripts/setup build
	RINGBRIDGE_INTERNALS=1 swift run $(RELEASE) --package-path Benchmarks Benchmarks

bench-decode: build
	scripts/bench-decode

clean:
	swift package clean
