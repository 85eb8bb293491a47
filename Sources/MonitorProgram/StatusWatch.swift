import Glibc
import LinuxRuntime
import Logging
import Synchronization

/// Asks a bridge or relay again and again, and keeps what it answered last. However many clients there are, the program is asked once a second.
final class StatusWatch: Sendable {
    /// What is known at a moment.
    struct Picture: Sendable {
        /// The last answer; nil when the last question had none.
        var status: ProgramStatus?
        /// Why there is no answer.
        var failure = "it has not been asked yet"
        /// Counts the questions.
        var number: UInt64 = 0
    }

    /// The Unix socket of the program.
    let path: String
    private let latest = Mutex(Picture())

    /// Watches the program at the Unix socket `path`.
    init(_ path: String) { self.path = path }

    /// What is known now.
    var picture: Picture { latest.withLock { $0 } }

    /// Asks from now on, on a thread of its own, until nobody holds the watch any more.
    func begin(logger: Logger) throws(SystemCallError) {
        try BackgroundThread.start { [weak self] in
            var isTold: Bool?
            while true {
                guard let self else { return }
                let picture = look()
                if let status = picture.status, isTold != true {
                    logger.info("process \(status.processID) answers at \(path)")
                } else if picture.status == nil, isTold != false {
                    logger.warning("\(picture.failure)")
                }
                isTold = picture.status != nil
                usleep(1_000_000)
            }
        }
    }

    /// Asks once.
    @discardableResult
    func look() -> Picture {
        let answer = Result { try ProgramStatus.ask(path) }
        return latest.withLock { picture in
            picture.number += 1
            switch answer {
            case .success(let status): picture.status = status
            case .failure(let error):
                picture.status = nil
                picture.failure = "\(error)"
            }
            return picture
        }
    }
}
