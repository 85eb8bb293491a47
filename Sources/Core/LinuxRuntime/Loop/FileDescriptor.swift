import Glibc

/// A uniquely owned file descriptor, closed when it is destroyed.
public struct FileDescriptor: ~Copyable, Sendable {
    package let number: Int32

    /// Takes ownership of `number`.
    package init(owning number: Int32) {
        self.number = number
    }

    /// Gives up ownership: the caller must close the returned descriptor.
    package consuming func release() -> Int32 {
        let number = number
        discard self
        return number
    }

    deinit {
        close(number)
    }
}
