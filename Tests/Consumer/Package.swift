// swift-tools-version: 6.1

import PackageDescription

// A third-party program that uses the library products. scripts/test-consumer places a versioned copy of the repository
// beside it.
let package = Package(
    name: "consumer",
    dependencies: [
        .package(url: "file://\(Context.packageDirectory)/../ringbridge", from: "0.1.0")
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
