// swift-tools-version: 6.2

import PackageDescription

let settings: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .treatAllWarnings(as: .error),
]

/// `make test` uses a debug build with optimised engines, codecs and decoder, because tests run them on millions of
/// packets. For other modules, optimising would cost more time than it saves. Unsafe flags make a package unusable as a
/// dependency, so they depend on a variable that other users do not set.
let optimised: [SwiftSetting] =
    Context.environment["RINGBRIDGE_OPTIMISED"] == nil ? [] : [.unsafeFlags(["-O", "-assert-config", "Debug"])]

/// The directories of Sources, which are the sections of docs/internals/architecture.md.
enum Layer: String {
    case foundations = "Foundations"
    case protocols = "Protocols"
    case upgrades = "Upgrades"
    case analysis = "Analysis"
    case host = "Host"
    case programs = "Programs"
    case testing = "Testing"
    case system = "System"

    func path(_ module: String) -> String { "Sources/\(rawValue)/\(module)" }
}

/// A module and its dependencies. A module imports only modules declared above it in this file.
func module(_ name: String, in layer: Layer, _ dependencies: [Target.Dependency] = []) -> Target {
    .target(name: name, dependencies: dependencies, path: layer.path(name), swiftSettings: settings)
}

/// A module on the packet path.
func hotModule(_ name: String, in layer: Layer, _ dependencies: [Target.Dependency] = []) -> Target {
    .target(name: name, dependencies: dependencies, path: layer.path(name), swiftSettings: settings + optimised)
}

func tests(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target {
    .testTarget(name: "\(name)Tests", dependencies: dependencies, swiftSettings: settings)
}

/// The commit of the checkout, for `ringbridge --version`.
let commit = Context.gitInformation.map { "\($0.currentCommit.prefix(12))\($0.hasUncommittedChanges ? "+" : "")" } ?? ""

/// Modules for `scripts/fuzz` and `make bench`. They are hidden from other users, because a product's API must stay
/// stable.
let internals: [Product] =
    Context.environment["RINGBRIDGE_INTERNALS"] == nil
    ? []
    : [
        .library(
            name: "RingbridgeInternals",
            targets: [
                "KnetNode", "RingRelay", "DaemonQueries", "UpgradeModel", "PacemakerPreflight", "ClusterLogs",
                "RingGateway",
                "UpgradeAgent", "CompatWire", "Applications",
            ]
        )
    ]

let package = Package(
    name: "ringbridge",
    products: [
        .executable(name: "ringbridge", targets: ["ringbridge"]),
        // For the package in Benchmarks.
        .library(
            name: "RingbridgeModules",
            targets: [
                "WireFormat", "EngineKit", "CmanWire", "TotemWire", "CmanNode", "TotemNode", "ClusterServices",
                "Simulation",
            ]
        ),
        // For the package in Fuzzing.
        .library(
            name: "RingbridgeDecoding",
            targets: ["WireFormat", "CmanWire", "TotemWire", "TotemSecurity", "Captures", "Dissection"]
        ),
    ] + internals,
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
    ],
    targets: [
        // Bytes and engine contracts.
        hotModule("WireFormat", in: .foundations),
        hotModule("EngineKit", in: .foundations, ["WireFormat"]),

        // Protocols: layouts.
        hotModule("CmanWire", in: .protocols, ["WireFormat"]),
        hotModule("TotemWire", in: .protocols, ["WireFormat"]),
        .systemLibrary(
            name: "CCrypto",
            path: Layer.system.path("CCrypto"),
            pkgConfig: "libcrypto",
            providers: [.apt(["libssl-dev"])]
        ),
        hotModule("TotemSecurity", in: .protocols, ["WireFormat", "CCrypto"]),

        // Protocols: engines without I/O.
        hotModule("CmanNode", in: .protocols, ["CmanWire", "EngineKit", "WireFormat"]),
        hotModule("TotemNode", in: .protocols, ["TotemWire", "EngineKit", "WireFormat"]),
        hotModule("KnetNode", in: .protocols, ["TotemSecurity", "TotemWire", "EngineKit", "WireFormat"]),
        hotModule("ClusterServices", in: .protocols, ["TotemNode", "TotemWire", "EngineKit", "WireFormat"]),

        // The bridge: translation, and its adapters to the engines.
        hotModule("Bridging", in: .protocols, ["EngineKit"]),
        hotModule(
            "Sides",
            in: .protocols,
            [
                "Bridging", "CmanNode", "CmanWire", "ClusterServices", "TotemNode", "TotemWire", "EngineKit",
                "WireFormat",
            ]
        ),

        // The relay: one ring over two wires.
        hotModule("RingRelay", in: .protocols, ["KnetNode", "TotemWire", "EngineKit", "WireFormat"]),

        // The gateway: CPG groups between two rings.
        hotModule(
            "RingGateway",
            in: .protocols,
            ["ClusterServices", "TotemNode", "EngineKit", "WireFormat", "TotemWire"]
        ),

        // Packets.
        .systemLibrary(
            name: "CPcap",
            path: Layer.system.path("CPcap"),
            pkgConfig: "libpcap",
            providers: [.apt(["libpcap-dev"])]
        ),
        .systemLibrary(
            name: "CZlib",
            path: Layer.system.path("CZlib"),
            pkgConfig: "zlib",
            providers: [.apt(["zlib1g-dev"])]
        ),
        .systemLibrary(
            name: "CZstd",
            path: Layer.system.path("CZstd"),
            pkgConfig: "libzstd",
            providers: [.apt(["libzstd-dev"])]
        ),
        .systemLibrary(
            name: "CLZ4",
            path: Layer.system.path("CLZ4"),
            pkgConfig: "liblz4",
            providers: [.apt(["liblz4-dev"])]
        ),
        .systemLibrary(name: "CBzip2", path: Layer.system.path("CBzip2"), providers: [.apt(["libbz2-dev"])]),
        hotModule("Captures", in: .analysis, ["WireFormat", "CPcap", "CZlib", "CZstd", "CLZ4"]),
        hotModule(
            "Dissection",
            in: .analysis,
            ["CmanWire", "TotemWire", "TotemSecurity", "Captures", "CBzip2", "WireFormat"]
        ),
        // Scripts and styles are compiled in, so that the program stays a single file.
        .target(
            name: "WiresharkPlugin",
            dependencies: ["Dissection", "CmanWire", "TotemWire", "WireFormat"],
            path: Layer.analysis.path("WiresharkPlugin"),
            resources: ["reading", "recognition", "services", "rings", "totem", "knet", "cman", "entry"].map {
                .embedInCode("Runtime/\($0).lua")
            },
            swiftSettings: settings
        ),
        .target(
            name: "Reporting",
            dependencies: ["CCrypto"],
            path: Layer.foundations.path("Reporting"),
            resources: [.embedInCode("Pages/house.css")],
            swiftSettings: settings
        ),
        .systemLibrary(
            name: "CArchive",
            path: Layer.system.path("CArchive"),
            pkgConfig: "libarchive",
            providers: [.apt(["libarchive-dev", "liblzma-dev", "libbz2-dev", "nettle-dev"])]
        ),
        module("ClusterLogs", in: .analysis, ["CArchive"]),
        .target(
            name: "OutageAnalysis",
            dependencies: [
                "CmanWire", "TotemWire", "Captures", "Dissection", "WireFormat", "Reporting", "ClusterLogs",
                "TotemSecurity",
                "UpgradeModel",
            ],
            path: Layer.analysis.path("OutageAnalysis"),
            resources: [.embedInCode("Page/page.css"), .embedInCode("Page/page.js")],
            swiftSettings: settings
        ),
        .systemLibrary(
            name: "CLibYAML",
            path: Layer.system.path("CLibYAML"),
            pkgConfig: "yaml-0.1",
            providers: [.apt(["libyaml-dev"])]
        ),
        module("YAMLReading", in: .foundations, ["CLibYAML"]),
        hotModule(
            "Fixtures",
            in: .testing,
            [
                "CmanWire", "TotemWire", "TotemSecurity", "Captures", "Dissection", "YAMLReading", "CZlib",
                "WireFormat", "Reporting",
            ]
        ),

        // The simulated network.
        hotModule("VirtualNetworking", in: .testing, ["EngineKit", "WireFormat"]),
        hotModule(
            "Simulation",
            in: .testing,
            [
                "VirtualNetworking", "Sides", "Bridging", "RingRelay", "CmanNode", "ClusterServices", "KnetNode",
                "TotemNode", "TotemWire",
                "Captures", "EngineKit", "WireFormat", "CmanWire",
            ]
        ),

        // This host.
        .target(name: "CLinuxNet", path: Layer.system.path("CLinuxNet")),
        hotModule(
            "LinuxRuntime",
            in: .host,
            ["CLinuxNet", "EngineKit", "Reporting", "WireFormat", .product(name: "Logging", package: "swift-log")]
        ),
        .systemLibrary(
            name: "CExpat",
            path: Layer.system.path("CExpat"),
            pkgConfig: "expat",
            providers: [.apt(["libexpat1-dev"])]
        ),
        module(
            "Configuration",
            in: .foundations,
            [
                "ClusterServices", "CmanNode", "KnetNode", "TotemNode", "TotemSecurity", "TotemWire", "YAMLReading",
                "CExpat", "EngineKit",
                "WireFormat", "LinuxRuntime", "Reporting",
            ]
        ),
        hotModule(
            "ClusterTransport",
            in: .host,
            [
                "Configuration", "Captures", "CLinuxNet", "CmanNode", "KnetNode", "TotemNode", "TotemSecurity",
                "TotemWire", "EngineKit",
                "WireFormat", "LinuxRuntime", "ClusterServices", "Reporting",
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        module("Applications", in: .upgrades, ["Reporting"]),
        module(
            "PacemakerPreflight",
            in: .upgrades,
            ["Applications", "Configuration", "EngineKit", "LinuxRuntime", "Reporting"]
        ),
        module("UpgradeModel", in: .upgrades, ["EngineKit", "Reporting"]),
        module(
            "Preflight",
            in: .upgrades,
            [
                "Configuration", "TotemNode", "TotemWire", "EngineKit", "WireFormat", "Reporting", "ClusterServices",
                "UpgradeModel",
                "PacemakerPreflight", "TotemSecurity", "ClusterTransport",
            ]
        ),
        .target(
            name: "Rehearsal",
            dependencies: [
                "Preflight", "Configuration", "Simulation", "Sides", "Bridging", "CmanNode", "ClusterServices",
                "RingRelay",
                "TotemNode", "TotemWire", "EngineKit", "WireFormat", "Reporting", "UpgradeModel", "PacemakerPreflight",
            ],
            path: Layer.upgrades.path("Rehearsal"),
            resources: [.embedInCode("Report/rehearsal.css")],
            swiftSettings: settings
        ),

        // Queries of the local daemons.
        module(
            "DaemonQueries",
            in: .host,
            ["Applications", "Configuration", "EngineKit", "LinuxRuntime", "PacemakerPreflight", "UpgradeModel"]
        ),

        // The status documents of bridges and relays, and their client.
        module(
            "StatusAPI",
            in: .host,
            [
                "Bridging", "CLinuxNet", "ClusterServices", "EngineKit", "LinuxRuntime", "Reporting", "DaemonQueries",
                "RingRelay",
                "UpgradeModel",
            ]
        ),

        // `ringbridge upgrade`: the driver without I/O, and the agent on each node, with the relay's units compiled in.
        module("UpgradeDriver", in: .upgrades, ["Applications", "UpgradeModel", "EngineKit", "Reporting"]),
        .target(
            name: "UpgradeAgent",
            dependencies: [
                "UpgradeDriver", "CCrypto", "Captures", "ClusterTransport", "Configuration", "DaemonQueries",
                "EngineKit", "LinuxRuntime",
                "PacemakerPreflight", "Reporting", "StatusAPI", "TotemSecurity", "TotemWire", "UpgradeModel",
                "Preflight",
                "WireFormat", "TotemNode", "Applications",
            ],
            path: Layer.upgrades.path("UpgradeAgent"),
            resources: ["ringbridge-relay.service", "ringbridge-guard.service"].map { .embedInCode("Units/\($0)") }
                + ["corosync", "pacemaker", "dlm"].map { .embedInCode("Units/\($0)-ringbridge.conf") },
            swiftSettings: settings
        ),

        // Hosts in Linux namespaces that run real daemons, and the program through which scripts control them.
        module("Laboratory", in: .testing),
        .executableTarget(
            name: "ringbridge-lab",
            dependencies: ["Laboratory"],
            path: Layer.testing.path("ringbridge-lab"),
            swiftSettings: settings
        ),

        // Whether two builds of corosync can share a cluster: the cases, the wire diff, and their runner.
        hotModule("CompatWire", in: .testing, ["Dissection", "TotemSecurity", "TotemWire", "WireFormat"]),
        .target(name: "CCompat", path: Layer.system.path("CCompat")),
        .target(
            name: "Compat",
            dependencies: [
                "CompatWire", "CCompat", "Laboratory", "Captures", "Dissection", "Fixtures",
                "LinuxRuntime", "Reporting", "TotemWire", "WireFormat",
            ],
            path: Layer.testing.path("Compat"),
            resources: [.embedInCode("Report/compat.css")],
            swiftSettings: settings
        ),

        // Programs.
        hotModule(
            "NodeProgram",
            in: .programs,
            [
                "Configuration", "CmanNode", "CmanWire", "ClusterServices", "KnetNode", "TotemNode", "TotemSecurity",
                "TotemWire",
                "EngineKit", "WireFormat", "ClusterTransport", "LinuxRuntime", "Reporting",
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        hotModule(
            "BridgeProgram",
            in: .programs,
            [
                "Preflight", "Configuration", "Sides", "Bridging", "CmanNode", "CmanWire", "ClusterServices",
                "KnetNode", "TotemNode", "TotemSecurity", "TotemWire", "EngineKit", "WireFormat", "ClusterTransport",
                "LinuxRuntime",
                "Reporting", "StatusAPI", "UpgradeModel", .product(name: "Logging", package: "swift-log"),
            ]
        ),
        hotModule(
            "RelayProgram",
            in: .programs,
            [
                "Configuration", "RingRelay", "KnetNode", "TotemNode", "TotemSecurity", "TotemWire", "EngineKit",
                "WireFormat",
                "ClusterTransport", "LinuxRuntime", "Reporting", "StatusAPI", "DaemonQueries", "UpgradeModel",
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .target(
            name: "UpgradeWorkstation",
            dependencies: [
                "UpgradeDriver", "Configuration", "EngineKit", "LinuxRuntime", "PacemakerPreflight", "Rehearsal",
                "Reporting", "TotemWire",
                "UpgradeAgent", "UpgradeModel", "Preflight", "WireFormat", "ClusterServices", "CLinuxNet",
                "Applications",
            ],
            path: Layer.upgrades.path("UpgradeWorkstation"),
            resources: [
                "check", "prepare", "upgrade-system", "healthy", "common", "job", "settings", "apt", "dnf", "zypper",
            ]
            .map { .embedInCode("Hooks/\($0).sh") } + [.embedInCode("Report/report.css")],
            swiftSettings: settings
        ),
        .systemLibrary(
            name: "CSSL",
            path: Layer.system.path("CSSL"),
            pkgConfig: "openssl",
            providers: [.apt(["libssl-dev"])]
        ),
        hotModule(
            "GatewayProgram",
            in: .programs,
            [
                "CSSL", "ClusterServices", "ClusterTransport", "Configuration", "EngineKit", "LinuxRuntime",
                "Reporting", "RingGateway",
                "StatusAPI", "TotemNode", "TotemWire", "UpgradeModel", "WireFormat",
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        // The only module that speaks HTTP.
        .target(
            name: "MonitorProgram",
            dependencies: [
                "Configuration", "Bridging", "WireFormat", "LinuxRuntime", "Reporting", "StatusAPI", "DaemonQueries",
                "EngineKit",
                "UpgradeModel", .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"), .product(name: "NIOHTTP1", package: "swift-nio"),
            ],
            path: Layer.programs.path("MonitorProgram"),
            resources: [.embedInCode("Page/page.css"), .embedInCode("Page/page.js")],
            swiftSettings: settings
        ),
        module(
            "RecorderProgram",
            in: .programs,
            [
                "Captures", "ClusterTransport", "Configuration", "EngineKit", "LinuxRuntime", "TotemWire",
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        module(
            "DemoProgram",
            in: .programs,
            [
                "BridgeProgram", "NodeProgram", "Captures", "EngineKit", "WireFormat", "ClusterTransport",
                "LinuxRuntime", "StatusAPI",
                "UpgradeDriver",
            ]
        ),
        .target(
            name: "CBuild",
            path: Layer.system.path("CBuild"),
            cSettings: [.define("BUILD_COMMIT", to: "\"\(commit)\"")]
        ),
        .executableTarget(
            name: "ringbridge",
            dependencies: [
                "CBuild", "CLinuxNet", "BridgeProgram", "RelayProgram", "MonitorProgram", "NodeProgram", "DemoProgram",
                "Configuration",
                "Fixtures", "OutageAnalysis", "Dissection", "TotemSecurity", "WiresharkPlugin", "Preflight",
                "Rehearsal", "ClusterServices", "Captures", "LinuxRuntime", "Reporting", "StatusAPI",
                "PacemakerPreflight", "UpgradeAgent",
                "UpgradeDriver", "UpgradeWorkstation", "ClusterLogs", "TotemWire", "RecorderProgram", "GatewayProgram",
                "Compat",
                "EngineKit", "TotemNode", "WireFormat",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            path: Layer.programs.path("ringbridge"),
            swiftSettings: settings
        ),

        // Shared by several test suites: the captures, temporary directories, and datagrams from text.
        .target(
            name: "TestSupport",
            dependencies: [
                "TotemWire", "TotemSecurity", "Captures", "CZlib", "CZstd", "EngineKit", "WireFormat",
                "ClusterTransport", "LinuxRuntime",
                "StatusAPI", "UpgradeModel",
            ],
            path: "Tests/TestSupport",
            swiftSettings: settings
        ),
        // Shared by the suites that run programs on laboratory hosts.
        .target(
            name: "LaboratorySupport",
            dependencies: ["Laboratory", "TestSupport"],
            path: "Tests/LaboratorySupport",
            swiftSettings: settings
        ),
        tests("Laboratory", ["ringbridge-lab", "Laboratory", "LaboratorySupport", "TestSupport", "EngineKit"]),
        tests(
            "Compat",
            [
                "Captures", "Compat", "CompatWire", "Dissection", "EngineKit", "Fixtures", "TestSupport",
                "WireFormat",
            ]
        ),
        tests("WireFormat", ["WireFormat"]),
        tests("EngineKit", ["EngineKit", "WireFormat"]),
        tests("CmanWire", ["CmanWire", "TestSupport", "Captures", "WireFormat"]),
        tests("TotemWire", ["TestSupport", "TotemWire", "Captures", "WireFormat"]),
        tests("TotemSecurity", ["TestSupport", "TotemSecurity", "Captures", "WireFormat"]),
        tests(
            "CmanNode",
            ["TestSupport", "VirtualNetworking", "CmanNode", "CmanWire", "Captures", "EngineKit", "WireFormat"]
        ),
        tests(
            "TotemNode",
            ["TestSupport", "VirtualNetworking", "TotemNode", "TotemWire", "Captures", "EngineKit", "WireFormat"]
        ),
        tests(
            "KnetNode",
            ["TestSupport", "KnetNode", "TotemSecurity", "TotemWire", "Captures", "EngineKit", "WireFormat"]
        ),
        tests(
            "ClusterServices",
            [
                "TestSupport", "VirtualNetworking", "ClusterServices", "TotemNode", "TotemWire", "EngineKit",
                "WireFormat",
            ]
        ),
        tests("Bridging", ["Bridging", "EngineKit"]),
        tests(
            "Sides",
            [
                "Simulation", "VirtualNetworking", "Sides", "Bridging", "CmanNode", "CmanWire", "ClusterServices",
                "TotemNode", "TotemWire",
                "EngineKit", "WireFormat", "TestSupport", "Captures",
            ]
        ),
        tests("RingRelay", ["TestSupport", "VirtualNetworking", "RingRelay", "TotemWire", "EngineKit", "WireFormat"]),
        tests(
            "RelayProgram",
            [
                "TestSupport", "RelayProgram", "Configuration", "RingRelay", "EngineKit", "LinuxRuntime", "StatusAPI",
                "DaemonQueries",
                "Reporting", "UpgradeModel",
            ]
        ),
        tests("Captures", ["TestSupport", "Captures", "CPcap", "CLZ4", "CZstd", "WireFormat"]),
        tests(
            "Simulation",
            [
                "Simulation", "VirtualNetworking", "CmanNode", "TotemNode", "TotemWire", "Captures", "EngineKit",
                "WireFormat", "CmanWire",
                "Bridging", "BridgeProgram", "Sides", "StatusAPI",
            ]
        ),
        // Replays the captured daemons with our engines.
        .target(
            name: "DaemonReplay",
            dependencies: [
                "Fixtures", "CmanNode", "CmanWire", "ClusterServices", "TotemNode", "TotemWire", "TotemSecurity",
                "Captures", "EngineKit",
                "WireFormat",
            ],
            path: "Tests/DaemonReplay",
            exclude: ["Results"],
            swiftSettings: settings + optimised
        ),
        tests(
            "Fixtures",
            [
                "Fixtures", "DaemonReplay", "CmanNode", "TestSupport", "Captures", "Dissection", "WireFormat",
                "EngineKit",
            ]
        ),
        // Reads tshark's full output for all captures.
        .testTarget(
            name: "WiresharkPluginTests",
            dependencies: ["TestSupport", "WiresharkPlugin", "Captures", "Dissection"],
            swiftSettings: settings + optimised
        ),
        tests(
            "OutageAnalysis",
            [
                "TestSupport", "OutageAnalysis", "Fixtures", "Captures", "Dissection", "WireFormat", "Reporting",
                "ClusterLogs",
                "TotemSecurity",
            ]
        ),
        tests("ClusterLogs", ["ClusterLogs", "EngineKit", "TestSupport"]),
        tests(
            "Dissection",
            ["TestSupport", "Dissection", "CmanWire", "TotemWire", "TotemSecurity", "Captures", "WireFormat"]
        ),
        tests(
            "Configuration",
            [
                "TestSupport", "Configuration", "YAMLReading", "Sides", "ClusterServices", "CmanNode", "KnetNode",
                "TotemNode",
                "TotemSecurity", "TotemWire", "EngineKit", "WireFormat", "LinuxRuntime", "Reporting",
            ]
        ),
        tests("Applications", ["Applications", "EngineKit"]),
        .testTarget(
            name: "PacemakerPreflightTests",
            dependencies: [
                "PacemakerPreflight", "Applications", "Configuration", "EngineKit", "LinuxRuntime", "Reporting",
                "TestSupport",
            ],
            exclude: ["Cases"],
            swiftSettings: settings
        ),
        tests(
            "Preflight",
            [
                "TestSupport", "Preflight", "Configuration", "TotemWire", "EngineKit", "Reporting", "KnetNode",
                "TotemNode",
                "PacemakerPreflight", "TotemSecurity", "WireFormat", "ClusterTransport",
            ]
        ),
        tests("Rehearsal", ["TestSupport", "Rehearsal", "Preflight", "Configuration", "Reporting", "UpgradeModel"]),
        tests("Reporting", ["Reporting"]),
        tests(
            "LinuxRuntime",
            [
                "CLinuxNet", "ClusterTransport", "EngineKit", "TestSupport", "WireFormat", "LinuxRuntime",
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .testTarget(
            name: "UpgradeModelTests",
            dependencies: ["UpgradeModel", "Reporting"],
            exclude: ["Recorded"],
            swiftSettings: settings
        ),
        .testTarget(
            name: "DaemonQueriesTests",
            dependencies: ["DaemonQueries", "EngineKit", "LinuxRuntime", "TestSupport", "UpgradeModel"],
            swiftSettings: settings
        ),
        tests("StatusAPI", ["LinuxRuntime", "TestSupport", "StatusAPI", "Reporting", "UpgradeModel"]),
        tests(
            "ClusterTransport",
            [
                "TestSupport", "Configuration", "TotemNode", "TotemWire", "Captures", "EngineKit", "WireFormat",
                "LinuxRuntime",
                "ClusterTransport", .product(name: "Logging", package: "swift-log"),
            ]
        ),
        tests(
            "BridgeProgram",
            [
                "TestSupport", "BridgeProgram", "Configuration", "Sides", "Bridging", "TotemNode", "TotemWire",
                "Captures", "CmanWire",
                "TotemSecurity", "EngineKit", "WireFormat", "ClusterTransport", "LinuxRuntime", "StatusAPI",
                "Reporting",
                "Preflight", "CmanNode", .product(name: "Logging", package: "swift-log"),
            ]
        ),
        tests(
            "MonitorProgram",
            [
                "TestSupport", "MonitorProgram", "EngineKit", "WireFormat", "Bridging", "LinuxRuntime", "StatusAPI",
                "UpgradeModel",
            ]
        ),
        .testTarget(
            name: "UpgradeDriverTests",
            dependencies: ["Applications", "EngineKit", "UpgradeDriver", "UpgradeModel", "Reporting"],
            exclude: ["Golden"],
            swiftSettings: settings
        ),
        tests(
            "UpgradeWorkstation",
            [
                "UpgradeWorkstation", "EngineKit", "LinuxRuntime", "TestSupport", "UpgradeAgent", "UpgradeDriver",
                "DaemonQueries",
                "UpgradeModel", "Reporting", "PacemakerPreflight", "Applications", "WireFormat",
            ]
        ),
        tests(
            "RecorderProgram",
            [
                "RecorderProgram", "Captures", "ClusterTransport", "EngineKit", "TestSupport",
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        // Simulates whole rings.
        .testTarget(
            name: "RingGatewayTests",
            dependencies: [
                "ClusterServices", "EngineKit", "RingGateway", "TotemNode", "TotemWire", "VirtualNetworking",
                "WireFormat",
            ],
            swiftSettings: settings + optimised
        ),
        tests(
            "GatewayProgram",
            [
                "Configuration", "EngineKit", "GatewayProgram", "LaboratorySupport", "LinuxRuntime", "RingGateway",
                "TestSupport",
                "WireFormat",
            ]
        ),
        tests("NodeProgram", ["NodeProgram", "EngineKit"]),
        // Whole programs over loopback.
        tests(
            "Program",
            [
                "ringbridge", "TestSupport", "DemoProgram", "BridgeProgram", "NodeProgram", "KnetNode", "Laboratory",
                "LaboratorySupport",
                "TotemNode", "TotemSecurity", "TotemWire", "Captures", "WireFormat", "Bridging", "ClusterTransport",
                "LinuxRuntime",
                "StatusAPI",
            ]
        ),
        // Tests the current program against the files, output and command lines of released versions.
        .testTarget(
            name: "CompatibilityTests",
            dependencies: [
                "ringbridge", "TestSupport", "NodeProgram", "Configuration", "RingRelay", "TotemSecurity", "CZlib",
                "EngineKit",
                "WireFormat", "ClusterTransport", "LinuxRuntime", "StatusAPI", "BridgeProgram",
            ],
            exclude: ["Released", "recorded-tool"],
            swiftSettings: settings
        ),
        // The fuzz targets without libFuzzer, so that running their seed corpus needs no further build.
        .target(
            name: "FuzzSupport",
            dependencies: [
                "Captures", "ClusterLogs", "CmanNode", "CmanWire", "CompatWire", "DaemonQueries", "Dissection",
                "EngineKit",
                "KnetNode", "PacemakerPreflight", "Reporting", "RingGateway", "RingRelay", "Simulation", "TotemNode",
                "TotemSecurity", "TotemWire", "UpgradeAgent", "UpgradeDriver", "UpgradeModel", "WireFormat",
                "Applications",
            ],
            path: "Fuzzing/Sources/Fuzz",
            swiftSettings: settings
        ),
        tests("Fuzz", ["FuzzSupport", "TestSupport"]),
        // Checks the links, citations and source positions in pages and sources.
        tests("Documentation"),
        // Whole programs against real corosync in network namespaces; needs root.
        .testTarget(
            name: "InteropTests",
            dependencies: ["ringbridge", "Laboratory", "LaboratorySupport", "TestSupport", "Captures", "Compat"],
            exclude: ["Client"],
            swiftSettings: settings
        ),
    ]
)
