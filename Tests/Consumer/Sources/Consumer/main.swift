import Foundation

/// A failed expectation.
struct Failure: Error, CustomStringConvertible {
    var description: String
}

/// Throws unless `condition` holds.
func expect(_ condition: Bool, _ what: String) throws {
    if !condition { throw Failure(description: what) }
}

let checks: [(name: String, run: () throws -> Void)] = [
    ("layouts of one's own", checkOwnLayout),
    ("a HELLO of cman", checkCmanPacket),
    ("a datagram of each generation of Totem", checkTotemPackets),
    ("two legacy members on a virtual network", checkLegacyMembers),
    ("two processors with process groups", checkProcessors),
    ("a processor of one dialect", checkTotemNode),
    ("scenarios of the simulator", checkScenarios),
    ("an encrypted packet", checkEnvelope),
    ("a capture, decoded", checkCapture),
]
for check in checks {
    do {
        try check.run()
        print("ok    \(check.name)")
    } catch {
        print("FAIL  \(check.name): \(error)")
        exit(1)
    }
}
