import Fixtures
import Foundation
import TestSupport
import Testing

@testable import RequirementChecks

/// docs/protocol/requirements.md and the checks agree.
@Suite struct PageTests {
    private func page() throws -> [Requirement] {
        let path = "\(TestSupport.folder)/../docs/protocol/requirements.md"
        return try RequirementCatalogue(page: String(contentsOfFile: path, encoding: .utf8), file: path).requirements
    }

    @Test func thePageMarksExactlyTheRequirementsThatHaveACheck() throws {
        let marked = try page().filter { $0.check == .checked }.map(\.id)
        #expect(marked == RequirementID.all.map(\.description))
    }

    @Test func aRequirementKnowsItsPosition() {
        #expect(CmanRequirement.allCases.map(\.index) == Array(CmanRequirement.allCases.indices))
        #expect(TotemRequirement.allCases.map(\.index) == Array(TotemRequirement.allCases.indices))
    }
}
