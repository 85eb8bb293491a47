// swift-tools-version: 6.1

import PackageDescription

// A third-party program that uses the library products. scripts/test-consumer fills in the URL and the commit.
let package = Package(
    name: "consumer",
    dependencies: [
        .package(url: "URL", revision: "COMMIT")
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
