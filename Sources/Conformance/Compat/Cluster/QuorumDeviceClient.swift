import Glibc

/// Stands in for corosync-qdevice, with the requests of `include/corosync/ipc_votequorum.h`. A device stays registered
/// when its client disconnects, so each request has a connection of its own.
struct QuorumDeviceClient {
    private enum Request: UInt32 {
        case register = 5
        case unregister
        case update
        case poll
    }

    /// `VOTEQUORUM_QDEVICE_MAX_NAME_LEN`.
    private static let nameLength = 255
    private static let pollMicroseconds: UInt32 = 20_000

    /// The init process of the daemon's host.
    let host: Int32
    let timeout: Duration

    /// `ring` returns the current ring id, without which votequorum refuses a vote.
    func perform(_ request: DeviceRequest, name: String, ring: () throws -> QuorumReport.Ring?) throws {
        let name = [UInt8](text: name, length: Self.nameLength)
        switch request {
        case .register: try call(.register, name)
        case .unregister: try call(.unregister, name)
        case .rename(let newName): try call(.update, name + [UInt8](text: newName, length: Self.nameLength))
        case .castVote:
            guard let ring = try ring() else { throw RunFailure(.failed, "corosync-quorumtool shows no ring id") }
            let castVote: UInt32 = 1
            let padding: [UInt8] = [0]
            let sequence = withUnsafeBytes(of: ring.sequence) { Array($0) }
            try call(.poll, name + padding + [UInt8](aligned: [castVote, ring.representative]) + sequence)
        }
    }

    private func call(_ request: Request, _ body: [UInt8]) throws {
        let function = "votequorum_qdevice_\(request)"
        guard let connection = try QBConnection(service: "votequorum", host: host) else {
            throw RunFailure(.failed, "votequorum refuses the connection for \(function)")
        }
        let deadline = ContinuousClock.now + timeout
        var isSent = false
        while ContinuousClock.now < deadline {
            if !isSent { isSent = connection.send(id: request.rawValue, body: body) }
            usleep(Self.pollMicroseconds)
            guard let response = try connection.nextResponse() else { continue }
            if response.isSuccess { return }
            guard response.asksToRetry else {
                throw RunFailure(.failed, "\(function) fails with error \(response.error)")
            }
            isSent = false
        }
        throw RunFailure(.failed, "\(function) does not return")
    }
}
