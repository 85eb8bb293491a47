// swift-tools-version: 6.1

import PackageDescription

let settings: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .enableUpcomingFeature("ExistentialAny"),
    .unsafeFlags(["-warnings-as-errors"]),
]

/// The targets call parsers with `package` access, so they are compiled as part of the main package. SwiftPM names that
/// after its directory.
let mainPackage: String = {
    let directory = Context.packageDirectory.split(separator: "/").dropLast().last ?? ""
    let characters = directory.lowercased().enumerated().map { $1.isLetter || $1.isNumber && $0 > 0 ? $1 : "_" }
    return String(characters)
}()

let package = Package(
    name: "fuzzing",
    dependencies: [
        .package(name: "ringbridge", path: "..")
    ],
    targets: [
        // libFuzzer provides the main function: scripts/fuzz builds with --sanitize fuzzer, which links it into every
        // program of the package.
        .executableTarget(
            name: "Fuzz",
            dependencies: [
                .product(name: "RingbridgeDecoding", package: "ringbridge"),
                .product(name: "RingbridgeModules", package: "ringbridge"),
                .product(name: "RingbridgeInternals", package: "ringbridge"),
            ],
            packageAccess: false,
            swiftSettings: settings + [.unsafeFlags(["-parse-as-library", "-package-name", mainPackage])]
        )
    ]
)
