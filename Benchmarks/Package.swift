// swift-tools-version: 6.1

import PackageDescription

let package = Package(
    name: "benchmarks",
    dependencies: [
        .package(name: "ringbridge", path: "..")
    ],
    targets: [
        // Counts the process's calls of malloc and related functions.
        .target(name: "CAllocationCount"),
        .executableTarget(
            name: "Benchmarks",
            dependencies: [
                "CAllocationCount",
                .product(name: "RingbridgeModules", package: "ringbridge"),
                .product(name: "RingbridgeInternals", package: "ringbridge"),
            ],
            swiftSettings: [
                .swiftLanguageMode(.v6),
                .enableUpcomingFeature("ExistentialAny"),
            ]
        ),
        // Runs the simulator's families with thousands of seeds.
        .executableTarget(
            name: "Seeds",
            dependencies: [.product(name: "RingbridgeModules", package: "ringbridge")],
            swiftSettings: [
                .swiftLanguageMode(.v6),
                .enableUpcomingFeature("ExistentialAny"),
            ]
        ),
    ]
)
