/// The manual as the packages install it.
package enum Documentation {
    /// The installed path of `page`, which is given by its path in the repository so that the link tests check it.
    package static func path(_ page: String) -> String { "/usr/share/doc/ringbridge/\(page)" }
}
