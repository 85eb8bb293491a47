// swift-tools-version: 6.2

import PackageDescription

let modulesProduct = [
    "WireFormat", "EngineKit", "CmanWire", "TotemWire", "CmanNode", "TotemNode", "ClusterServices", "Simulation",
]
let decodingProduct = ["WireFormat", "CmanWire", "TotemWire", "TotemSecurity", "Captures", "Dissection"]

let package = Package(
    name: "ringbridge",
    products: [
        .executable(name: "ringbridge", targets: ["ringbridge"]),
        // For users' tests (docs/reference/swift-tests.md).
        .library(name: "RingbridgeTesting", targets: ["RingbridgeTesting"]),
        // For the package in Benchmarks.
        .library(name: "RingbridgeModules", targets: modulesProduct),
        // For the package in Fuzzing.
        .library(name: "RingbridgeDecoding", targets: decodingProduct),
    ],
    targets: [.plugin(name: "EmbedFiles", capability: .buildTool())]
)

// `make package` builds with exactly these versions, so that a commit determines its package. Every other build, and so
// every user of the libraries, accepts later ones too.
let directVersions: KeyValuePairs<String, Version> = [
    "swift-argument-parser": "1.8.2", "swift-log": "1.16.2", "swift-nio": "2.101.2",
]
/// The packages that swift-nio depends on.
let indirectVersions: KeyValuePairs<String, Version> = [
    "swift-atomics": "1.3.0", "swift-collections": "1.6.0", "swift-system": "1.8.1",
]
if variable("RINGBRIDGE_EXACT_VERSIONS") != nil {
    package.dependencies =
        directVersions.map { .package(url: "https://github.com/apple/\($0.key)", exact: $0.value) }
        + indirectVersions.map { .package(url: "https://github.com/apple/\($0.key).git", exact: $0.value) }
} else {
    package.dependencies = directVersions.map { .package(url: "https://github.com/apple/\($0.key)", from: $0.value) }
}

// Modules for `scripts/fuzz` and `make bench`. They are hidden from other users, because a product's API must stay
// stable.
if variable("RINGBRIDGE_INTERNALS") != nil {
    package.products.append(
        .library(
            name: "RingbridgeInternals",
            targets: [
                "KnetNode", "RingRelay", "DaemonQueries", "UpgradeModel", "PacemakerPreflight", "ClusterLogs", "Sides",
                "RingGateway", "UpgradeAgent", "CompatWire", "Applications", "BridgePreflight", "CmanConversion",
                "BridgeStandby", "CmanTools", "Crossing", "Compat", "RequirementChecks",
            ]
        )
    )
}

let argumentParser = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
func nio(_ name: String) -> Target.Dependency { .product(name: name, package: "swift-nio") }

/// The commit of the checkout, for `ringbridge --version`.
let commit = Context.gitInformation.map { "\($0.currentCommit.prefix(12))\($0.hasUncommittedChanges ? "+" : "")" } ?? ""

// MARK: Protocols

Part.protocols.systemLibrary("CCrypto", pkgConfig: "libcrypto")
Part.protocols.module("WireFormat", heat: .hot)
Part.protocols.module("EngineKit", ["WireFormat"], heat: .hot)
Part.protocols.module("TotemWire", ["WireFormat"], heat: .hot)
Part.protocols.module("TotemNode", ["EngineKit", "TotemWire", "WireFormat"], heat: .hot)
Part.protocols.module("ClusterServices", ["EngineKit", "TotemNode", "TotemWire", "WireFormat"], heat: .hot)
Part.protocols.module("CmanWire", ["WireFormat"], heat: .hot)
Part.protocols.module("CmanNode", ["CmanWire", "EngineKit", "WireFormat"], heat: .hot)
Part.protocols.module("TotemSecurity", ["CCrypto", "WireFormat"], heat: .hot)
Part.protocols.module("KnetNode", ["EngineKit", "TotemSecurity", "TotemWire", "WireFormat"], heat: .hot)

Part.protocols.tests(
    "ClusterServices",
    ["ClusterServices", "EngineKit", "TestSupport", "TotemNode", "TotemWire", "VirtualNetworking", "WireFormat"]
)
Part.protocols.tests(
    "CmanNode",
    ["Captures", "CmanNode", "CmanWire", "EngineKit", "TestSupport", "VirtualNetworking", "WireFormat"]
)
Part.protocols.tests("CmanWire", ["Captures", "CmanWire", "TestSupport", "WireFormat"])
Part.protocols.tests("EngineKit", ["EngineKit", "WireFormat"])
Part.protocols.tests(
    "KnetNode",
    ["Captures", "EngineKit", "KnetNode", "TestSupport", "TotemSecurity", "TotemWire", "WireFormat"]
)
Part.protocols.tests(
    "TotemNode",
    ["Captures", "EngineKit", "TestSupport", "TotemNode", "TotemWire", "VirtualNetworking", "WireFormat"]
)
Part.protocols.tests("TotemSecurity", ["Captures", "TestSupport", "TotemSecurity", "WireFormat"])
Part.protocols.tests("TotemWire", ["Captures", "TestSupport", "TotemWire", "WireFormat"])
Part.protocols.tests("WireFormat", ["WireFormat"])

// MARK: Core

Part.core.systemLibrary("CArchive", pkgConfig: "libarchive")
Part.core.systemLibrary("CBzip2")
Part.core.systemLibrary("CExpat", pkgConfig: "expat")
Part.core.systemLibrary("CLZ4", pkgConfig: "liblz4")
Part.core.systemLibrary("CLZMA", pkgConfig: "liblzma")
Part.core.systemLibrary("CLibYAML", pkgConfig: "yaml-0.1")
Part.core.cModule("CLinuxNet")
Part.core.systemLibrary("CPcap", pkgConfig: "libpcap")
Part.core.systemLibrary("CZlib", pkgConfig: "zlib")
Part.core.systemLibrary("CZstd", pkgConfig: "libzstd")
Part.core.module("Captures", ["CBzip2", "CLZ4", "CLZMA", "CPcap", "CZlib", "CZstd", "WireFormat"], heat: .hot)
Part.core.module("Reporting", ["CCrypto"], embedsFiles: true)
Part.core.module("LinuxRuntime", ["CLinuxNet", "EngineKit", "Reporting", "WireFormat", logging], heat: .hot)
Part.core.module("Masking")
Part.core.module("Unpacking", ["CArchive"])
Part.core.module("YAMLReading", ["CLibYAML", "Reporting"])
Part.core.module(
    "Configuration",
    [
        "CExpat", "ClusterServices", "CmanNode", "EngineKit", "KnetNode", "LinuxRuntime", "Reporting", "TotemNode",
        "TotemSecurity", "TotemWire", "WireFormat", "YAMLReading",
    ]
)
Part.core.module(
    "ClusterTransport",
    [
        "CLinuxNet", "Captures", "ClusterServices", "CmanNode", "Configuration", "EngineKit", "KnetNode",
        "LinuxRuntime", "Reporting", "TotemNode", "TotemSecurity", "TotemWire", "WireFormat", logging,
    ],
    heat: .hot
)
Part.core.module("PacemakerConfiguration", ["Configuration", "Reporting", "Unpacking"], heat: .cold)
Part.core.module("UpgradeModel", ["EngineKit", "Reporting"])
Part.core.module(
    "DaemonQueries",
    ["Configuration", "EngineKit", "LinuxRuntime", "Reporting", "UpgradeModel"],
    heat: .cold
)
Part.core.module("Laboratory", heat: .cold)
Part.core.module(
    "NodeProgram",
    [
        "ClusterServices", "ClusterTransport", "CmanNode", "CmanWire", "Configuration", "EngineKit", "KnetNode",
        "LinuxRuntime", "Reporting", "TotemNode", "TotemSecurity", "TotemWire", "WireFormat", logging,
    ],
    heat: .hot
)
Part.core.module(
    "PreflightKit",
    ["ClusterTransport", "Configuration", "Reporting", "TotemSecurity", "WireFormat"],
    heat: .cold
)
Part.core.module("StatusAPI", ["CLinuxNet", "ClusterServices", "EngineKit", "LinuxRuntime", "Reporting"])
Part.core.module("VirtualNetworking", ["EngineKit", "WireFormat"], heat: .hot)
Part.core.executable("ringbridge-lab", ["Laboratory"])

Part.core.testSupport(
    "TestSupport",
    [
        "CZlib", "CZstd", "Captures", "ClusterTransport", "EngineKit", "LinuxRuntime", "TotemSecurity", "TotemWire",
        "WireFormat",
    ]
)
Part.core.testSupport("LaboratorySupport", ["Laboratory", "TestSupport"])
Part.core.tests("Captures", ["CBzip2", "CLZ4", "CLZMA", "CPcap", "CZstd", "Captures", "TestSupport", "WireFormat"])
Part.core.tests(
    "ClusterTransport",
    [
        "Captures", "ClusterTransport", "Configuration", "EngineKit", "LinuxRuntime", "TestSupport", "TotemNode",
        "TotemWire", "WireFormat", logging,
    ]
)
Part.core.tests(
    "Configuration",
    [
        "ClusterServices", "CmanNode", "Configuration", "EngineKit", "KnetNode", "Reporting", "TestSupport",
        "TotemNode", "TotemSecurity", "TotemWire", "WireFormat", "YAMLReading",
    ]
)
Part.core.tests("DaemonQueries", ["DaemonQueries", "EngineKit", "LinuxRuntime", "TestSupport", "UpgradeModel"])
Part.core.tests("Laboratory", ["EngineKit", "Laboratory", "LaboratorySupport", "TestSupport", "ringbridge-lab"])
Part.core.tests(
    "LinuxRuntime",
    ["CLinuxNet", "ClusterTransport", "EngineKit", "LinuxRuntime", "TestSupport", "WireFormat", logging]
)
Part.core.tests("Masking", ["EngineKit", "Masking"])
Part.core.tests("NodeProgram", ["EngineKit", "NodeProgram"])
Part.core.tests(
    "PreflightKit",
    ["ClusterTransport", "Configuration", "PreflightKit", "Reporting", "TotemSecurity", "WireFormat"]
)
Part.core.tests("Reporting", ["Reporting"])
Part.core.tests("StatusAPI", ["LinuxRuntime", "StatusAPI", "TestSupport"])
Part.core.tests("TestSupport", ["TestSupport"])
Part.core.tests("UpgradeModel", ["Reporting", "UpgradeModel"], exclude: ["Recorded"])

// MARK: Bridge

Part.bridge.module("Bridging", ["EngineKit"], heat: .hot)
Part.bridge.module("BridgeStandby", ["Bridging", "EngineKit", "UpgradeModel"], heat: .hot)
Part.bridge.module(
    "BridgeConfiguration",
    [
        "BridgeStandby", "ClusterServices", "CmanNode", "Configuration", "EngineKit", "LinuxRuntime", "Reporting",
        "TotemNode", "TotemWire", "WireFormat", "YAMLReading",
    ]
)
Part.bridge.module(
    "BridgeStatusAPI",
    ["BridgeStandby", "Bridging", "ClusterServices", "EngineKit", "Reporting", "StatusAPI", "UpgradeModel"]
)
Part.bridge.module(
    "BridgePreflight",
    [
        "BridgeConfiguration", "BridgeStatusAPI", "ClusterServices", "Configuration", "DaemonQueries", "EngineKit",
        "LinuxRuntime", "PacemakerConfiguration", "PreflightKit", "Reporting", "UpgradeModel", "WireFormat",
    ],
    heat: .cold
)
Part.bridge.module(
    "Sides",
    ["Bridging", "ClusterServices", "CmanNode", "CmanWire", "EngineKit", "TotemNode", "TotemWire", "WireFormat"],
    heat: .hot
)
Part.bridge.module(
    "BridgeDecisions",
    [
        "BridgeStandby", "Bridging", "CmanNode", "CmanWire", "EngineKit", "Sides", "TotemNode", "UpgradeModel",
        "WireFormat",
    ],
    heat: .hot
)
Part.bridge.module(
    "BridgeProgram",
    [
        "BridgeConfiguration", "BridgeDecisions", "BridgeStandby", "BridgeStatusAPI", "Bridging", "CLinuxNet",
        "ClusterServices", "ClusterTransport", "CmanNode", "CmanWire", "Configuration", "DaemonQueries", "EngineKit",
        "KnetNode", "LinuxRuntime", "PreflightKit", "Reporting", "Sides", "StatusAPI", "TotemNode", "TotemSecurity",
        "TotemWire", "UpgradeModel", "WireFormat", logging,
    ],
    heat: .hot
)

Part.bridge.tests(
    "BridgeConfiguration",
    [
        "BridgeConfiguration", "CmanNode", "Configuration", "EngineKit", "LinuxRuntime", "Reporting", "Sides",
        "TestSupport", "TotemSecurity", "TotemWire", "WireFormat",
    ]
)
Part.bridge.tests(
    "BridgePreflight",
    ["BridgeConfiguration", "BridgePreflight", "Configuration", "EngineKit", "Reporting"]
)
Part.bridge.tests(
    "BridgeProgram",
    [
        "BridgeConfiguration", "BridgePreflight", "BridgeProgram", "BridgeStandby", "BridgeStatusAPI", "Bridging",
        "Captures", "ClusterTransport", "CmanNode", "CmanWire", "Configuration", "EngineKit", "LinuxRuntime",
        "PreflightKit", "Reporting", "Sides", "StatusAPI", "TestSupport", "TotemNode", "TotemSecurity", "TotemWire",
        "UpgradeModel", "WireFormat", "BridgeDecisions", logging,
    ]
)
Part.bridge.tests("BridgeStandby", ["BridgeStandby", "Bridging", "EngineKit", "UpgradeModel"])
Part.bridge.tests("Bridging", ["Bridging", "EngineKit"])
Part.bridge.tests(
    "Sides",
    [
        "BridgeDecisions", "Bridging", "Captures", "ClusterServices", "CmanNode", "CmanWire", "EngineKit", "Sides",
        "Simulation", "TestSupport", "TotemNode", "TotemWire", "VirtualNetworking", "WireFormat",
    ]
)

// MARK: Relay

Part.relay.systemLibrary("CSSL", pkgConfig: "openssl")
Part.relay.module("RingRelay", ["EngineKit", "KnetNode", "TotemWire", "WireFormat"], heat: .hot)
Part.relay.module(
    "RelayStatusAPI",
    ["EngineKit", "LinuxRuntime", "Reporting", "RingRelay", "StatusAPI", "UpgradeModel"]
)
Part.relay.module("RingGateway", ["ClusterServices", "EngineKit", "TotemNode", "TotemWire", "WireFormat"], heat: .hot)
Part.relay.module(
    "GatewayProgram",
    [
        "CSSL", "ClusterServices", "ClusterTransport", "Configuration", "EngineKit", "LinuxRuntime", "RelayStatusAPI",
        "Reporting", "RingGateway", "StatusAPI", "TotemNode", "TotemWire", "UpgradeModel", "WireFormat", "YAMLReading",
        logging,
    ],
    heat: .hot
)
Part.relay.module(
    "RelayConfiguration",
    ["Configuration", "EngineKit", "Reporting", "TotemNode", "TotemSecurity", "TotemWire", "WireFormat"]
)
Part.relay.module(
    "RelayProgram",
    [
        "Captures", "ClusterTransport", "Configuration", "DaemonQueries", "EngineKit", "KnetNode", "LinuxRuntime",
        "RelayConfiguration", "RelayStatusAPI", "Reporting", "RingRelay", "StatusAPI", "TotemNode", "TotemSecurity",
        "TotemWire", "UpgradeModel", "WireFormat", logging,
    ],
    heat: .hot
)

Part.relay.testSupport("RelayTestSupport", ["RelayStatusAPI", "TestSupport", "UpgradeModel"])
Part.relay.tests(
    "GatewayProgram",
    [
        "Configuration", "EngineKit", "GatewayProgram", "LaboratorySupport", "LinuxRuntime", "RingGateway",
        "TestSupport", "WireFormat",
    ]
)
Part.relay.tests(
    "RelayConfiguration",
    ["Configuration", "EngineKit", "RelayConfiguration", "TestSupport", "TotemWire"]
)
Part.relay.tests(
    "RelayProgram",
    [
        "ClusterTransport", "Configuration", "DaemonQueries", "EngineKit", "LinuxRuntime", "RelayConfiguration",
        "RelayProgram", "RelayStatusAPI", "RelayTestSupport", "Reporting", "RingRelay", "StatusAPI", "TestSupport",
        "TotemWire", "UpgradeModel", "WireFormat", logging,
    ]
)
Part.relay.tests("RelayStatusAPI", ["RelayStatusAPI", "RelayTestSupport", "TestSupport", "UpgradeModel"])
Part.relay.tests(
    "RingGateway",
    [
        "ClusterServices", "EngineKit", "RingGateway", "TestSupport", "TotemNode", "TotemWire", "VirtualNetworking",
        "WireFormat",
    ],
    heat: .hot
)
Part.relay.tests(
    "RingRelay",
    ["EngineKit", "RingRelay", "TestSupport", "TotemWire", "VirtualNetworking", "WireFormat"]
)

// MARK: Simulator

Part.simulator.module(
    "Simulation",
    [
        "BridgeDecisions", "BridgeStandby", "Bridging", "Captures", "ClusterServices", "CmanNode", "CmanWire",
        "EngineKit", "KnetNode", "RingRelay", "Sides", "TotemNode", "TotemWire", "UpgradeModel", "VirtualNetworking",
        "WireFormat",
    ],
    heat: .hot
)

Part.simulator.tests(
    "Simulation",
    [
        "BridgeDecisions", "BridgeProgram", "BridgeStandby", "BridgeStatusAPI", "Bridging", "Captures",
        "ClusterServices", "CmanNode", "CmanWire", "EngineKit", "Sides", "Simulation", "TestSupport", "TotemNode",
        "TotemWire", "UpgradeModel", "VirtualNetworking", "WireFormat",
    ],
    heat: .hot
)

// MARK: Decoder

Part.decoder.module(
    "Dissection",
    ["CBzip2", "Captures", "CmanWire", "Reporting", "TotemSecurity", "TotemWire", "WireFormat"],
    heat: .hot
)
Part.decoder.module(
    "Crossing",
    ["Captures", "CmanWire", "Dissection", "Reporting", "TotemWire", "WireFormat"],
    heat: .hot
)
Part.decoder.module(
    "RecorderProgram",
    ["Captures", "ClusterTransport", "Configuration", "EngineKit", "LinuxRuntime", "TotemWire", logging]
)
Part.decoder.module("WiresharkPlugin", ["CmanWire", "Dissection", "TotemWire", "WireFormat"], embedsFiles: true)

Part.decoder.tests(
    "Crossing",
    ["Captures", "Crossing", "Dissection", "EngineKit", "TestSupport", "TotemSecurity", "WireFormat"]
)
Part.decoder.tests(
    "Dissection",
    ["Captures", "CmanWire", "Dissection", "TestSupport", "TotemSecurity", "TotemWire", "WireFormat"]
)
Part.decoder.tests(
    "RecorderProgram",
    ["Captures", "ClusterTransport", "EngineKit", "RecorderProgram", "TestSupport", logging]
)
Part.decoder.tests(
    "WiresharkPlugin",
    ["Captures", "Dissection", "TestSupport", "TotemSecurity", "WiresharkPlugin"],
    heat: .hot
)

// MARK: Conformance

Part.conformance.cModule("CCompat")
Part.conformance.module(
    "CompatWire",
    ["Captures", "Dissection", "TotemSecurity", "TotemWire", "WireFormat"],
    heat: .hot
)
Part.conformance.module(
    "RequirementChecks",
    ["Captures", "CmanWire", "Dissection", "Reporting", "TotemSecurity", "TotemWire", "WireFormat"],
    heat: .hot
)
Part.conformance.module(
    "Fixtures",
    [
        "CZlib", "Captures", "CmanWire", "CompatWire", "Crossing", "Dissection", "Reporting", "RequirementChecks",
        "TotemSecurity", "TotemWire", "WireFormat", "YAMLReading",
    ]
)
Part.conformance.module(
    "RingbridgeTesting",
    ["Captures", "Crossing", "Dissection", "Fixtures", "TotemSecurity", "WireFormat"]
)
Part.conformance.module(
    "Compat",
    [
        "CCompat", "Captures", "CompatWire", "Configuration", "Dissection", "EngineKit", "Fixtures", "Laboratory",
        "LinuxRuntime", "Reporting", "TotemWire", "WireFormat", "YAMLReading",
    ],
    heat: .cold,
    embedsFiles: true
)

Part.conformance.testSupport(
    "DaemonReplay",
    [
        "Captures", "ClusterServices", "CmanNode", "CmanWire", "EngineKit", "Fixtures", "TotemNode", "TotemSecurity",
        "TotemWire", "WireFormat",
    ],
    exclude: ["Results"]
)
Part.conformance.tests(
    "Compat",
    [
        "Captures", "Compat", "CompatWire", "Configuration", "Dissection", "EngineKit", "Fixtures", "TestSupport",
        "TotemWire", "WireFormat",
    ]
)
Part.conformance.tests(
    "Fixtures",
    [
        "Captures", "CmanNode", "DaemonReplay", "Dissection", "EngineKit", "Fixtures", "TestSupport", "TotemSecurity",
        "WireFormat",
    ]
)
Part.conformance.tests(
    "RequirementChecks",
    [
        "Captures", "CmanWire", "Dissection", "EngineKit", "Fixtures", "RequirementChecks", "Simulation", "TestSupport",
        "TotemSecurity", "TotemWire", "WireFormat",
    ]
)
Part.conformance.tests("RingbridgeTesting", ["RingbridgeTesting"])

// MARK: Outages

Part.outages.module("ClusterLogs", ["CArchive", "Masking", "Unpacking", "WireFormat"])
Part.outages.module("OutageLedger", ["ClusterLogs", "Dissection", "Masking", "Reporting", "TotemWire", "WireFormat"])
Part.outages.module(
    "OutageViews",
    [
        "Captures", "ClusterLogs", "CmanWire", "Crossing", "Dissection", "Masking", "OutageLedger", "Reporting",
        "TotemSecurity", "TotemWire", "WireFormat",
    ]
)
Part.outages.module("OutageCauses", ["OutageLedger", "Reporting"])
Part.outages.module(
    "OutageAnalysis",
    [
        "Captures", "ClusterLogs", "CmanWire", "Crossing", "Dissection", "OutageCauses", "OutageLedger", "OutageViews",
        "Reporting", "TotemWire", "UpgradeModel", "WireFormat",
    ],
    embedsFiles: true
)

Part.outages.tests("ClusterLogs", ["ClusterLogs", "EngineKit", "TestSupport"])
Part.outages.tests(
    "OutageAnalysis",
    [
        "Captures", "ClusterLogs", "Crossing", "Dissection", "Fixtures", "OutageAnalysis", "OutageCauses",
        "OutageLedger",
        "OutageViews", "Reporting", "TestSupport", "TotemSecurity", "WireFormat",
    ]
)

// MARK: Upgrade

Part.upgrade.module("Applications", ["Reporting"], heat: .cold, embedsFiles: true)
Part.upgrade.module(
    "PacemakerPreflight",
    ["Applications", "Configuration", "EngineKit", "LinuxRuntime", "PacemakerConfiguration", "Reporting"],
    heat: .cold,
    embedsFiles: true
)
Part.upgrade.module(
    "Preflight",
    [
        "ClusterServices", "ClusterTransport", "Configuration", "EngineKit", "PacemakerPreflight", "PreflightKit",
        "RelayConfiguration", "Reporting", "TotemNode", "TotemSecurity", "TotemWire", "UpgradeModel", "WireFormat",
    ],
    heat: .cold
)
Part.upgrade.module(
    "Rehearsal",
    [
        "BridgeConfiguration", "BridgePreflight", "ClusterServices", "CmanNode", "Configuration", "EngineKit",
        "PacemakerPreflight", "Preflight", "RelayConfiguration", "Reporting", "RingRelay", "Sides", "Simulation",
        "TotemNode", "TotemWire", "UpgradeModel",
    ],
    heat: .cold,
    embedsFiles: true
)
Part.upgrade.module(
    "StatusQueries",
    [
        "Applications", "BridgeStatusAPI", "DaemonQueries", "EngineKit", "LinuxRuntime", "PacemakerPreflight",
        "RelayStatusAPI", "Reporting", "StatusAPI", "UpgradeModel",
    ],
    heat: .cold
)
Part.upgrade.module(
    "CmanConversion",
    ["BridgeConfiguration", "Configuration", "Masking", "PreflightKit", "Reporting", "UpgradeModel", "WireFormat"],
    heat: .cold,
    embedsFiles: true
)
Part.upgrade.module(
    "CmanTools",
    ["CmanConversion", "Configuration", "DaemonQueries", "Reporting", "WireFormat"],
    heat: .cold,
    embedsFiles: true
)
Part.upgrade.module(
    "UpgradeDriver",
    ["Applications", "CmanTools", "EngineKit", "Masking", "Reporting", "UpgradeModel", "WireFormat"],
    heat: .cold
)
Part.upgrade.module("ModelClusters", ["Applications", "CmanTools", "UpgradeDriver", "UpgradeModel"], heat: .cold)
Part.upgrade.module(
    "UpgradeAgent",
    [
        "Applications", "BridgeStatusAPI", "Bridging", "CCrypto", "CLinuxNet", "Captures", "ClusterTransport",
        "CmanTools", "Configuration", "DaemonQueries", "EngineKit", "LinuxRuntime", "Masking", "PacemakerPreflight",
        "Preflight", "PreflightKit", "RelayConfiguration", "RelayStatusAPI", "Reporting", "StatusQueries", "TotemNode",
        "TotemSecurity", "TotemWire", "UpgradeDriver", "UpgradeModel", "WireFormat",
    ],
    heat: .cold,
    embedsFiles: true
)
Part.upgrade.module(
    "UpgradeWorkstation",
    [
        "Applications", "BridgeConfiguration", "BridgePreflight", "CLinuxNet", "ClusterServices", "CmanConversion",
        "CmanTools", "Configuration", "DaemonQueries", "EngineKit", "LinuxRuntime", "Masking", "PacemakerPreflight",
        "Preflight", "PreflightKit", "Rehearsal", "RelayConfiguration", "Reporting", "TotemNode", "TotemWire",
        "UpgradeAgent", "UpgradeDriver", "UpgradeModel", "WireFormat", "YAMLReading",
    ],
    heat: .cold,
    embedsFiles: true
)

Part.upgrade.tests("Applications", ["Applications", "EngineKit"])
Part.upgrade.tests("CmanConversion", ["CmanConversion", "Configuration", "EngineKit", "Reporting", "WireFormat"])
Part.upgrade.tests(
    "PacemakerPreflight",
    [
        "Applications", "Configuration", "EngineKit", "LinuxRuntime", "PacemakerConfiguration", "PacemakerPreflight",
        "Reporting", "TestSupport",
    ],
    exclude: ["Cases"]
)
Part.upgrade.tests(
    "Preflight",
    [
        "Configuration", "EngineKit", "KnetNode", "PacemakerPreflight", "Preflight", "PreflightKit",
        "RelayConfiguration", "Reporting", "TestSupport", "TotemNode", "TotemWire",
    ]
)
Part.upgrade.tests(
    "Rehearsal",
    ["BridgeConfiguration", "Configuration", "Preflight", "Rehearsal", "Reporting", "TestSupport", "UpgradeModel"]
)
Part.upgrade.tests(
    "StatusQueries",
    ["RelayStatusAPI", "RelayTestSupport", "Reporting", "StatusAPI", "StatusQueries", "TestSupport", "UpgradeModel"]
)
Part.upgrade.tests(
    "UpgradeDriver",
    [
        "Applications", "BridgeDecisions", "BridgeStandby", "Bridging", "CmanTools", "EngineKit", "ModelClusters",
        "Reporting", "TestSupport", "UpgradeDriver", "UpgradeModel",
    ],
    exclude: ["Golden"]
)
Part.upgrade.tests(
    "UpgradeWorkstation",
    [
        "Applications", "CmanConversion", "CmanTools", "Configuration", "DaemonQueries", "EngineKit", "LinuxRuntime",
        "Masking", "ModelClusters", "PacemakerPreflight", "Preflight", "PreflightKit", "Reporting", "TestSupport",
        "UpgradeAgent", "UpgradeDriver", "UpgradeModel", "UpgradeWorkstation", "WireFormat",
    ]
)

// MARK: Command

Part.command.cModule("CBuild", [.define("BUILD_COMMIT", to: "\"\(commit)\"")])
Part.command.module(
    "DemoCluster",
    [
        "BridgeProgram", "BridgeStatusAPI", "Captures", "ClusterTransport", "EngineKit", "LinuxRuntime", "NodeProgram",
        "StatusAPI", "WireFormat",
    ],
    heat: .cold
)
Part.command.module(
    "DemoProgram",
    ["CmanConversion", "DemoCluster", "ModelClusters", "Reporting", "UpgradeDriver"],
    heat: .cold
)
// For `make demo`. Each further import delays a new user's first result.
Part.command.executable(
    "ringbridge-demo",
    [
        "BridgeConfiguration", "BridgeProgram", "Captures", "Configuration", "Crossing", "DemoCluster", "Dissection",
        "NodeProgram", "TotemSecurity",
    ]
)
Part.command.module(
    "MonitorProgram",
    [
        "BridgeStatusAPI", "Bridging", "Configuration", "DaemonQueries", "EngineKit", "LinuxRuntime", "RelayStatusAPI",
        "Reporting", "StatusAPI", "StatusQueries", "UpgradeModel", "WireFormat", logging, nio("NIOCore"),
        nio("NIOHTTP1"), nio("NIOPosix"),
    ],
    heat: .cold,
    embedsFiles: true
)
Part.command.executable(
    "ringbridge",
    [
        "BridgeConfiguration", "BridgePreflight", "BridgeProgram", "BridgeStatusAPI", "CBuild", "CCrypto", "CLinuxNet",
        "Captures", "ClusterLogs", "ClusterServices", "CmanConversion", "CmanWire", "Compat", "Configuration",
        "Crossing", "DemoProgram", "Dissection", "EngineKit", "Fixtures", "GatewayProgram", "LinuxRuntime",
        "MonitorProgram", "NodeProgram", "OutageAnalysis", "OutageViews", "PacemakerPreflight", "Preflight",
        "PreflightKit",
        "RecorderProgram", "Rehearsal", "RelayProgram", "RelayStatusAPI", "Reporting", "RequirementChecks",
        "StatusAPI", "StatusQueries", "TotemNode", "TotemSecurity", "TotemWire", "UpgradeAgent", "UpgradeDriver",
        "UpgradeWorkstation", "WireFormat",
        "WiresharkPlugin", "DemoCluster", argumentParser,
    ]
)

// The fuzz targets without libFuzzer, so that running their seed corpus needs no further build.
Part.command.testSupport(
    "FuzzSupport",
    [
        "Applications", "BridgePreflight", "Captures", "ClusterLogs", "CmanNode", "CmanWire", "Compat", "CompatWire",
        "BridgeStandby", "CmanConversion", "CmanTools", "Crossing", "DaemonQueries", "Dissection", "Sides",
        "EngineKit", "KnetNode", "PacemakerPreflight", "Reporting", "RingGateway", "RingRelay", "Simulation",
        "TotemNode", "TotemSecurity", "TotemWire", "UpgradeAgent", "UpgradeDriver", "UpgradeModel", "WireFormat",
        "RequirementChecks",
    ],
    path: "Fuzzing/Sources/Fuzz"
)
Part.command.tests(
    "Compatibility",
    [
        "BridgeConfiguration", "BridgeProgram", "BridgeStandby", "BridgeStatusAPI", "CZlib", "ClusterTransport",
        "Compat", "Configuration", "EngineKit", "LinuxRuntime", "NodeProgram", "RelayConfiguration", "RelayStatusAPI",
        "Reporting", "RingRelay", "Sides", "StatusAPI", "TestSupport", "UpgradeDriver", "UpgradeWorkstation",
        "WireFormat", "ringbridge", logging,
    ],
    exclude: ["Released", "recorded-tool"]
)
Part.command.example("Consumer", modulesProduct + decodingProduct.filter { !modulesProduct.contains($0) })
Part.command.example("HelloSpeed", modulesProduct)
Part.command.tests("Consumer", ["Consumer", "HelloSpeed", "TestSupport"])
Part.command.tests("Documentation")
Part.command.tests("Fuzz", ["FuzzSupport", "TestSupport"])
Part.command.tests(
    "Interop",
    ["BridgeConfiguration", "Captures", "Compat", "Laboratory", "LaboratorySupport", "TestSupport", "ringbridge"],
    exclude: ["Client"]
)
Part.command.tests(
    "MonitorProgram",
    [
        "BridgeStandby", "BridgeStatusAPI", "Bridging", "EngineKit", "LinuxRuntime", "MonitorProgram", "RelayStatusAPI",
        "RelayTestSupport", "StatusAPI", "StatusQueries", "TestSupport", "UpgradeModel", "WireFormat",
    ]
)
Part.command.tests(
    "Program",
    [
        "BridgeProgram", "BridgeStatusAPI", "Bridging", "Captures", "ClusterTransport", "DemoCluster", "EngineKit",
        "KnetNode", "Laboratory", "LaboratorySupport", "LinuxRuntime", "NodeProgram", "StatusQueries", "TestSupport",
        "TotemNode", "TotemSecurity", "TotemWire", "WireFormat", "ringbridge",
    ]
)

// MARK: Selection

// SwiftPM compiles all suites before it runs any test, so the Makefile names those that it wants.
if let suites = variable("RINGBRIDGE_SUITES")?.split(separator: " ").map({ "\($0)Tests" }) {
    package.targets.removeAll { $0.isTest && !suites.contains($0.name) }
}

// MARK: Declaring targets

/// An environment variable, or nil if it is unset or empty.
func variable(_ name: String) -> String? {
    Context.environment[name].flatMap { $0.isEmpty ? nil : $0 }
}

/// How much a module's speed matters, which decides in which builds the optimiser is worth its time.
enum Heat {
    /// On the packet path. The slow tests run these on millions of packets, so even their debug build optimises them.
    case hot
    /// Reads large inputs, or runs in a daemon's event loop. Optimised in a release.
    case warm
    /// Reads configuration files, or waits for other programs. `make build` and `make package` do not optimise these.
    case cold
}

func settings(heat: Heat = .warm) -> [SwiftSetting] {
    var settings: [SwiftSetting] = [
        .swiftLanguageMode(.v6),
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("MemberImportVisibility"),
    ]
    // Only on request, so that the new warnings of a later compiler do not stop a user's build.
    if variable("RINGBRIDGE_STRICT") != nil { settings.append(.treatAllWarnings(as: .error)) }
    // Unsafe flags make a package unusable as a dependency, so they depend on variables that other users do not set.
    if heat == .hot, variable("RINGBRIDGE_OPTIMISED") != nil {
        settings.append(.unsafeFlags(["-O", "-assert-config", "Debug"]))
    }
    if heat == .cold, let options = variable("RINGBRIDGE_COLD_OPTIONS") {
        settings.append(.unsafeFlags(options.split(separator: " ").map(String.init)))
    }
    return settings
}

/// The directories of Sources and Tests. scripts/check-imports says which may import which.
@MainActor enum Part: String {
    case protocols = "Protocols"
    case core = "Core"
    case bridge = "Bridge"
    case relay = "Relay"
    case simulator = "Simulator"
    case decoder = "Decoder"
    case conformance = "Conformance"
    case outages = "Outages"
    case upgrade = "Upgrade"
    case command = "Command"

    typealias Imports = [Target.Dependency]

    private func sources(_ name: String) -> String { "Sources/\(rawValue)/\(name)" }

    func module(_ name: String, _ imports: Imports = [], heat: Heat = .warm, embedsFiles: Bool = false) {
        package.targets.append(
            .target(
                name: name,
                dependencies: imports,
                path: sources(name),
                swiftSettings: settings(heat: heat),
                plugins: embedsFiles ? ["EmbedFiles"] : []
            )
        )
    }

    func executable(_ name: String, _ imports: Imports) {
        package.targets.append(
            .executableTarget(name: name, dependencies: imports, path: sources(name), swiftSettings: settings())
        )
    }

    /// A program of Tests/Consumer, which sees only what users of the libraries see. These programs are what the
    /// libraries promise.
    func example(_ name: String, _ imports: [String]) {
        package.targets.append(
            .executableTarget(
                name: name,
                dependencies: imports.map { .target(name: $0) },
                path: "Tests/Consumer/Sources/\(name)",
                packageAccess: false
            )
        )
    }

    func cModule(_ name: String, _ settings: [CSetting]? = nil) {
        package.targets.append(.target(name: name, path: sources(name), cSettings: settings))
    }

    /// scripts/setup knows the package that provides each library.
    func systemLibrary(_ name: String, pkgConfig: String? = nil) {
        package.targets.append(.systemLibrary(name: name, path: sources(name), pkgConfig: pkgConfig))
    }

    func testSupport(_ name: String, _ imports: Imports, exclude: [String] = [], path: String? = nil) {
        package.targets.append(
            .target(
                name: name,
                dependencies: imports,
                path: path ?? "Tests/\(rawValue)/\(name)",
                exclude: exclude,
                swiftSettings: settings()
            )
        )
    }

    func tests(_ name: String, _ imports: Imports = [], heat: Heat = .warm, exclude: [String] = []) {
        package.targets.append(
            .testTarget(
                name: "\(name)Tests",
                dependencies: imports,
                path: "Tests/\(rawValue)/\(name)Tests",
                exclude: exclude,
                swiftSettings: settings(heat: heat)
            )
        )
    }
}
