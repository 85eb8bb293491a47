import FoundationEssentials
import Glibc

extension Error {
    /// The system's message for a failed Foundation file operation. The error's own description is a dump of its
    /// fields.
    package var fileErrorReason: String {
        guard let error = self as? CocoaError else { return "\(self)" }
        if let code = (error.underlying as? POSIXError)?.code.rawValue { return String(cString: strerror(code)) }
        switch error.code {
        case .fileWriteFileExists: return String(cString: strerror(EEXIST))
        case .fileNoSuchFile, .fileReadNoSuchFile: return String(cString: strerror(ENOENT))
        case .fileReadNoPermission, .fileWriteNoPermission: return String(cString: strerror(EACCES))
        case .fileWriteOutOfSpace: return String(cString: strerror(ENOSPC))
        default: return "error \(error.code.rawValue)"
        }
    }
}
