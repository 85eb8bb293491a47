import Foundation
import LaboratorySupport
import TestSupport

/// The program under test.
enum Ringbridge {
    /// Its absolute path, which is the same on every host.
    static let program = URL(fileURLWithPath: BuiltProgram.path).path

    /// Runs the program to completion, and returns its output.
    @discardableResult
    static func run(_ arguments: [String]) throws -> String { try LaboratorySupport.run([program] + arguments) }
}
