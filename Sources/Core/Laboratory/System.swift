import FoundationEssentials

extension Laboratory {
    /// The software that a host boots. The default is this machine's own. A host never changes the directories of its
    /// system.
    public struct System: Sendable, Equatable {
        /// The root directory of a Linux system with bash, coreutils and util-linux, or nil for this machine's root
        /// file system.
        public var root: String?
        /// A directory that software was installed into with `--prefix`. It appears read-only at the same path, its
        /// `sbin` and `bin` come first in `PATH`, and its `lib` is in `LD_LIBRARY_PATH`.
        public var prefix: String?
        /// Directories whose contents are copied over the root at boot. Later ones win.
        public var layers: [String]
        /// Files and directories of this machine that appear at the same path, writable.
        public var binds: [String]

        public init(root: String? = nil, prefix: String? = nil, layers: [String] = [], binds: [String] = []) {
            self.root = root
            self.prefix = prefix
            self.layers = layers
            self.binds = binds
        }

        /// Throws unless all paths exist and the root has the programs that the laboratory runs in it.
        func validate() throws(LaboratoryError) {
            let directories = [root, prefix].compactMap { $0 } + layers
            for path in directories + binds {
                var isDirectory = false
                guard path.hasPrefix("/"), !path.utf8.contains(0),
                    FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory)
                else {
                    throw LaboratoryError("\(path) does not exist or is not an absolute path")
                }
                guard isDirectory || !directories.contains(path) else {
                    throw LaboratoryError("\(path) is not a directory")
                }
            }
            for program in ["/bin/bash", "/usr/bin/env", "/usr/bin/timeout", "/usr/bin/setpriv"] {
                guard FileManager.default.isExecutableFile(atPath: (root ?? "") + program) else {
                    throw LaboratoryError(
                        "the system in \(root ?? "/") has no \(program); install bash, coreutils and util-linux in it"
                    )
                }
            }
        }

        /// The environment of the programs on a host.
        var environment: [String] {
            let path = (prefix.map { ["\($0)/sbin", "\($0)/bin"] } ?? []) + Subprocess.searchPath
            return ["PATH=" + path.joined(separator: ":"), "HOME=/root", "LC_ALL=C.UTF-8"]
                + (prefix.map { ["LD_LIBRARY_PATH=\($0)/lib"] } ?? [])
        }
    }
}
