import CmanTools
import Reporting
import UpgradeDriver

extension Planner {
    func ask(_ questions: [OpenQuestion]) {
        guard !questions.isEmpty else { return }
        let answers = request.dialogue?(questions) ?? questions.map { _ in nil }
        for (open, answer) in zip(questions, answers) {
            if let answer, plan.answers.give(answer, to: open.question) { continue }
            fail("question", open.text, remedy: open.question.remedy)
        }
    }
}

/// The questions of `plan`. They come last, so that nobody answers them for a plan that fails.
extension CmanPlanner {
    func askQuestions() throws {
        let reindexing = try checkCollations()
        guard !planner.hasFailed else { return }
        let questions = try [
            questionAboutOldPrograms, questionAboutBackup(), reindexing, questionAboutCmanClients(),
            plan.answers.allowsQuorumOverlap == true ? nil : quorumOverlap.map(Self.question(aboutOverlap:)),
        ]
        planner.ask(questions.compactMap(\.self))
    }

    static func question(aboutOverlap seconds: Int) -> OpenQuestion {
        OpenQuestion(
            .quorumOverlap,
            "If the bridge dies or hangs, the old and the upgraded nodes can both have quorum for \(seconds) s, which "
                + "is longer than in a partition under cman. A program that elects its master by quorum would then "
                + "have two, unless a new master waits \(seconds + 8) s. Are all your programs safe from that?"
        )
    }

    private func questionAboutCmanClients() -> OpenQuestion? {
        guard plan.method == .cutover, plan.nodes.count > 1, plan.answers.allowsSplitPrograms != true else {
            return nil
        }
        let answers = plan.order.map { name in
            let answer = try? planner.site.shellAgent(on: name).shell.ask([CmanClients.query]).first
            return (node: name, output: try? answer?.listing())
        }
        let question = CmanClients.question(answers)
        if question == nil { planner.findings.append(CmanClients.limitsOfSearch) }
        return question
    }

    private var questionAboutOldPrograms: OpenQuestion? {
        let shared = cman.handovers.flatMap(\.usersOfData).map(\.name)
        let records = try? planner.site.systemRecords()
        let names = cman.services.map(\.name).filter { shared.contains($0) || records?.mayHaveData(of: $0) == true }
        guard plan.answers.oldProgramsMayOpenData == nil, !names.isEmpty else { return nil }
        return OpenQuestion(
            .oldPrograms,
            "The new system's programs may change the data of \(Phrase.shortList(names)) in a way that the old ones "
                + "misread or damage. With yes, a service that fails under Pacemaker returns to rgmanager at once, "
                + "unless its data is known to be converted. With no, it stays down until you decide, and a rollback "
                + "asks too. May the old programs open data that the new ones have used?"
        )
    }
}
