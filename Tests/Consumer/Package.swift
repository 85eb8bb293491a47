// swift-tools-version: 6.1

import PackageDescription

// A third-party program that uses the library products. scripts/test-consumer places a clone of Ringbridge beside it.
let package = Package(
    name: "consumer",
    dependencies: [
        .package(name: "ringbridge", path: "../ringbridge")
    ],
    targets: [
        .executableTarget(
            name: "Consumer",
            dependencies: [
                .product(name: "RingbridgeModules", package: "ringbridge"),
                .product(name: "RingbridgeDecoding", package: "ringbridge"),
            ]
        ),
        .executableTarget(
            name: "HelloSpeed",
            dependencies: [.product(name: "RingbridgeModules", package: "ringbridge")]
        ),
    ]
)
