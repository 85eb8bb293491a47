import EngineKit

/// One life of an application, which is in all groups. Clocks and tables are indexed by application.
final class Application {
    let index: Int
    let ring: Int
    var isAlive = true
    var joined: Set<String> = []
    var joinedAt = Instant.zero
    /// When it last saw a gateway's process join or leave.
    var lastAnnouncement = Instant.zero
    /// When it sent each of its messages.
    var sendTimes: [Instant] = []
    /// The vector clock of all that it has received.
    var clock = [Int](repeating: 0, count: Judge.mostApplications)
    var received = [Set<Int>](repeating: [], count: Judge.mostApplications)

    init(index: Int, ring: Int) { (self.index, self.ring) = (index, ring) }
}

/// Checks the gateway's guarantees by the vector clocks in the messages. It uses only what applications see.
final class Judge {
    static let mostApplications = 20

    var checksOrder = true
    var violations: [String] = []
    private(set) var applications: [Application] = []
    /// Deliveries in the other ring.
    private(set) var crossings = 0

    func addApplication(ring: Int) -> Application {
        applications.append(Application(index: applications.count, ring: ring))
        return applications[applications.count - 1]
    }

    /// The sender, its vector clock, and padding that repeats the message's number.
    func nextMessage(of sender: Application, padding: Int, at now: Instant) -> [UInt8] {
        sender.sendTimes.append(now)
        var clock = sender.clock
        clock[sender.index] = sender.sendTimes.count
        return [UInt8(sender.index)] + clock.flatMap { [UInt8($0 >> 8), UInt8($0 & 255)] }
            + [UInt8](repeating: UInt8(sender.sendTimes.count & 255), count: padding)
    }

    func deliver(_ message: [UInt8], to receiver: Application) {
        let sender = applications[Int(message[0])]
        let clock = (0..<Self.mostApplications).map { Int(message[1 + 2 * $0]) << 8 | Int(message[2 + 2 * $0]) }
        let number = clock[sender.index]
        func violate(_ text: String) {
            violations.append("\(receiver.index) receives \(sender.index)/\(number) \(text)")
        }
        if sender.ring != receiver.ring { crossings += 1 }
        if message.dropFirst(1 + 2 * Self.mostApplications).contains(where: { $0 != number & 255 }) {
            violate("changed")
        }
        if !receiver.received[sender.index].insert(number).inserted { violate("twice") }
        if checksOrder, number <= receiver.clock[sender.index] { violate("after a message that depends on it") }
        for cause in applications where clock[cause.index] > receiver.clock[cause.index] {
            let skipped = cause === sender ? number - 1 : clock[cause.index]
            if checksOrder, sender.ring != receiver.ring, cause.ring != receiver.ring,
                skipped > receiver.clock[cause.index],
                cause.sendTimes[skipped - 1] > max(receiver.lastAnnouncement, receiver.joinedAt)
            {
                violate("without \(cause.index)/\(skipped), and without an announced gap")
            }
            receiver.clock[cause.index] = clock[cause.index]
        }
    }

    /// After all has settled, each missing message was announced to both sides. Since `losslessSince`, there was no
    /// loss and no announcement.
    func finish(losslessSince: Instant) {
        let alive = applications.filter(\.isAlive)
        for receiver in alive {
            if receiver.lastAnnouncement > losslessSince {
                violations.append("\(receiver.index) is told of a gap without a cause")
            }
            for sender in alive where sender.ring != receiver.ring {
                for (number, time) in zip(1..., sender.sendTimes) where time > receiver.joinedAt {
                    guard !receiver.received[sender.index].contains(number) else { continue }
                    guard time >= losslessSince || time > min(receiver.lastAnnouncement, sender.lastAnnouncement) else {
                        continue
                    }
                    violations.append(
                        "\(receiver.index) never receives \(sender.index)/\(number), and not both were told"
                    )
                }
            }
        }
    }
}
