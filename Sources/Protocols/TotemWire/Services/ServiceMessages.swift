import WireFormat

// A row is read along the line: swift-format would put every part of it on one of its own.
// swift-format-ignore
/// All messages above totempg, one per row (docs/protocol/totem-services.md, docs/protocol/totem-sync.md). Decoding,
/// names, filters, the schema and the summary are derived from this table.
///
/// A row starts with its cases of `ServiceMessageKind` and `ServiceMessage.Body`.
public enum ServiceMessages {
    public typealias Body = ServiceMessage.Body

    @inlinable
    public static func visit<V: ServiceMessageVisitor>(_ table: inout V) {
        synchronisation(&table)
        cpg(&table)
        votequorum(&table)
        otherServices(&table)
        openais(&table)
        openaisOpaque(&table)
        cman(&table)
    }

    @inlinable
    static func synchronisation<V: ServiceMessageVisitor>(_ table: inout V) {
        // The representative is either a number or a structure that begins with one, so only one of these fields is
        // present.
        table.message(
            .syncBarrier, Body.syncBarrier, "sync.barrier", .synchronisation(SyncBarrier.function), .openais080 ... .corosync3,
            .number(" ring ", "rep"), .number(" ring ", "nodeid"), .number(".", "seq")
        )
        table.message(
            .syncServiceBuild, Body.syncServiceBuild, "sync.service-build", .synchronisation(SyncServiceBuild.function),
            .corosync2 ... .corosync3,
            .number(" ring ", "rep"), .number(" ring ", "nodeid"), .number(".", "seq"), .number(" services ", "service_list_entries")
        )
        table.message(
            .syncv2Barrier, Body.syncBarrier, "syncv2.barrier", .syncv2(SyncBarrier.function), .corosync1 ... .corosync1,
            .number(" ring ", "nodeid"), .number(".", "seq")
        )
        table.message(
            .syncv2ServiceBuild, Body.syncServiceBuild, "syncv2.service-build", .syncv2(SyncServiceBuild.function),
            .corosync1 ... .corosync1,
            .number(" ring ", "nodeid"), .number(".", "seq"), .number(" services ", "service_list_entries")
        )
        table.message(
            .syncv2MembershipDetermine, Body.syncBarrier, "syncv2.memb-determine", .syncv2(SyncBarrier.membershipDetermineFunction),
            .corosync1 ... .corosync1,
            .number(" ring ", "nodeid"), .number(".", "seq")
        )
        table.message(
            ServiceMessageRow("ykd.state", .ykd(hasState: true), .openais080 ... .corosync3, kind: .ykdState), Body.ykd
        ) { _ in YKDMessage(hasState: true) }
        table.message(
            ServiceMessageRow("ykd.attempt", .ykd(hasState: false), .openais080 ... .corosync3, kind: .ykdAttempt), Body.ykd
        ) { _ in YKDMessage(hasState: false) }
    }

    @inlinable
    static func cpg<V: ServiceMessageVisitor>(_ table: inout V) {
        table.message(
            .cpgProcessJoin, Body.cpgProcessJoin, "cpg.procjoin", .service(.cpg, CPGFunction.procjoin), .openais080 ... .corosync3,
            .text(" group ", "value"), .sender(" "), .number("/", "pid")
        )
        table.message(
            .cpgProcessLeave, Body.cpgProcessLeave, "cpg.procleave", .service(.cpg, CPGFunction.procleave), .openais080 ... .corosync3,
            .text(" group ", "value"), .sender(" "), .number("/", "pid")
        )
        table.message(
            .cpgJoinList, Body.cpgJoinList, "cpg.joinlist", .service(.cpg, CPGFunction.joinlist), .openais080 ... .corosync3,
            .sender(" from ")
        )
        table.message(
            .cpgMulticast, Body.cpgMulticast, "cpg.mcast", .service(.cpg, CPGFunction.mcast), .openais080 ... .corosync3,
            .text(" group ", "value"), .sender(" "), .number("/", "pid"), .number(" ", "msglen"), .constant(" bytes")
        )
        table.message(
            .cpgDownListOld, Body.cpgDownListOld, "cpg.downlist-old", .service(.cpg, CPGFunction.downlistOld), .openais080 ... .corosync3,
            .list(" left ", "nodeids")
        )
        table.message(
            .cpgDownList, Body.cpgDownList, "cpg.downlist", .service(.cpg, CPGFunction.downlist), .corosync1 ... .corosync3,
            .list(" left ", "nodeids")
        )
        table.message(
            .cpgPartialMulticast, Body.cpgPartialMulticast, "cpg.partial-mcast", .service(.cpg, CPGFunction.partialMcast),
            .corosync2 ... .corosync3,
            .text(" group ", "value"), .sender(" "), .number("/", "pid"), .number(" ", "fraglen"), .constant(" bytes"), .label(" ", "type")
        )
    }

    @inlinable
    static func votequorum<V: ServiceMessageVisitor>(_ table: inout V) {
        table.message(
            .voteQuorumNodeInfo, Body.corosync1NodeInfo, "votequorum.nodeinfo", .service(.votequorum, VoteQuorumFunction.nodeinfo),
            .corosync1 ... .corosync1,
            .number(" node ", "nodeid"), .number(" votes ", "votes"), .number(" expected ", "expected_votes"), .flags(" ", "flags")
        )
        table.message(
            .voteQuorumNodeInfo, Body.voteQuorumNodeInfo, "votequorum.nodeinfo", .service(.votequorum, VoteQuorumFunction.nodeinfo),
            .corosync2 ... .corosync3,
            .number(" node ", "nodeid"), .number(" votes ", "votes"), .number(" expected ", "expected_votes"), .flags(" ", "flags")
        )
        table.message(
            .voteQuorumReconfigure, Body.corosync1Reconfigure, "votequorum.reconfigure",
            .service(.votequorum, VoteQuorumFunction.reconfigure), .corosync1 ... .corosync1,
            .label(" ", "param"), .number(" node ", "nodeid"), .number(" value ", "value")
        )
        table.message(
            .voteQuorumReconfigure, Body.voteQuorumReconfigure, "votequorum.reconfigure",
            .service(.votequorum, VoteQuorumFunction.reconfigure), .corosync2 ... .corosync3,
            .label(" ", "param"), .number(" node ", "nodeid"), .number(" value ", "value")
        )
        table.message(
            .voteQuorumKillNode, Body.corosync1VoteQuorumKill, "votequorum.killnode",
            .service(.votequorum, Corosync1VoteQuorumKill.function), .corosync1 ... .corosync1,
            .number(" node ", "nodeid"), .label(" ", "reason")
        )
        table.message(
            .voteQuorumQdeviceRegistration, Body.voteQuorumQdeviceRegistration, "votequorum.qdevice-reg",
            .service(.votequorum, VoteQuorumFunction.qdeviceReg), .corosync2 ... .corosync3,
            .label(" ", "operation"), .text(" ", "name")
        )
        table.message(
            .voteQuorumQdeviceReconfigure, Body.voteQuorumQdeviceReconfigure, "votequorum.qdevice-reconfigure",
            .service(.votequorum, VoteQuorumFunction.qdeviceReconfigure), .corosync2 ... .corosync3,
            .text(" ", "oldname"), .text(" → ", "newname")
        )
        table.message(
            .voteQuorumQdeviceExtraInfo, Body.voteQuorumQdeviceExtraInfo, "votequorum.qdevice-set-extra-info",
            .service(.votequorum, VoteQuorumFunction.qdeviceSetExtraInfo), .corosync3 ... .corosync3,
            .number(" node ", "nodeid"), .number(" ", "ei_size"), .constant(" bytes")
        )
    }

    @inlinable
    static func otherServices<V: ServiceMessageVisitor>(_ table: inout V) {
        table.message(
            .cfgRingReenable, Body.cfgRingReenable, "cfg.ringreenable", .service(.cfg, CFGFunction.ringreenable),
            .openais080 ... .corosync3
        )
        table.message(
            .cfgKillNode, Body.cfgKillNode, "cfg.killnode", .service(.cfg, CFGFunction.killnode), .corosync1 ... .corosync3,
            .number(" node ", "nodeid"), .text(" ", "value")
        )
        table.message(
            .cfgShutdown, Body.cfgShutdown, "cfg.shutdown", .service(.cfg, CFGFunction.shutdown), .corosync1 ... .corosync3
        )
        table.message(
            .cfgCryptoSet, Body.cfgCryptoSet, "cfg.crypto-set", .service(.cfg, CFGCryptoSet.function), .corosync1 ... .corosync1,
            .label(" ", "type")
        )
        table.message(.cfgReload, Body.cfgReload, "cfg.reload", .service(.cfg, CFGFunction.reload), .corosync2 ... .corosync3)
        table.message(
            .cfgCryptoReconfig, Body.cfgCryptoReconfig, "cfg.crypto-reconfig", .service(.cfg, CFGFunction.cryptoReconfig),
            .corosync3 ... .corosync3,
            .number(" phase ", "phase")
        )
        table.message(
            .cmapMulticast, Body.cmapMulticast, "cmap.mcast", .service(.cmap, CMAPFunction.mcast), .corosync2 ... .corosync3,
            .number(" items ", "no_items")
        )
        table.message(
            .ploadStart, Body.ploadStart, "pload.start", .service(.pload, PloadFunction.start), .corosync1 ... .corosync3,
            .number(" ", "msg_count"), .number(" messages of ", "msg_size"), .constant(" bytes")
        )
        table.message(.ploadMulticast, Body.ploadMulticast, "pload.mcast", .service(.pload, PloadFunction.mcast), .corosync1 ... .corosync3)
    }

    /// Services that openais has, and corosync 1 with its plugins (docs/protocol/openais-services.md).
    @inlinable
    static func openais<V: ServiceMessageVisitor>(_ table: inout V) {
        table.message(
            .clmNodeJoin, Body.clmNodeJoin, "clm.nodejoin", .service(.clm, 0), .openais080 ... .corosync1,
            .text(" ", "value"), .number(" node ", "node_id")
        )
        table.message(
            .evsMulticast, Body.evsMulticast, "evs.mcast", .service(.evs, 0), .openais080 ... .corosync1,
            .text(" group ", "key"), .number(" ", "msg_len"), .constant(" bytes")
        )
        table.message(
            .evt(.eventData), Body.evtEventData, "evt.eventdata", .service(.evt, EVTFunction.eventData), .openais080 ... .corosync1,
            .text(" channel ", "value")
        )
        table.message(
            .evt(.channelCommand), Body.evtChannelCommand, "evt.chancmd", .service(.evt, EVTFunction.channelCommand),
            .openais080 ... .corosync1,
            .label(" ", "chc_op")
        )
        table.message(
            .evt(.recoveryEventData), Body.evtEventData, "evt.recovery-eventdata", .service(.evt, EVTFunction.recoveryEventData),
            .openais080 ... .corosync1,
            .text(" channel ", "value")
        )
        let checkpoints: [(CKPTFunction, StaticString)] = [
            (.checkpointOpen, "ckpt.checkpointopen"), (.checkpointClose, "ckpt.checkpointclose"),
            (.checkpointUnlink, "ckpt.checkpointunlink"),
            (.checkpointRetentionDurationSet, "ckpt.checkpointretentiondurationset"),
            (.checkpointRetentionDurationExpire, "ckpt.checkpointretentiondurationexpire"), (.sectionCreate, "ckpt.sectioncreate"),
            (.sectionDelete, "ckpt.sectiondelete"), (.sectionExpirationTimeSet, "ckpt.sectionexpirationtimeset"),
            (.sectionWrite, "ckpt.sectionwrite"), (.sectionOverwrite, "ckpt.sectionoverwrite"), (.sectionRead, "ckpt.sectionread"),
            (.syncCheckpoint, "ckpt.synccheckpoint"), (.syncCheckpointSection, "ckpt.synccheckpointsection"),
            (.syncCheckpointRefcount, "ckpt.synccheckpointrefcount"),
        ]
        for (function, name) in checkpoints {
            let row = ServiceMessageRow(
                name, .service(.ckpt, function), .openais080 ... .corosync1, summary: [.text(" ", "value")], kind: .ckpt(function)
            )
            table.message(row, Body.ckpt) { CKPTMessage(function, of: $0.generation) }
        }
    }

    /// Services that are decoded only up to the header, by number (docs/protocol/openais-services.md#lck-msg-and-amf).
    @inlinable
    static func openaisOpaque<V: ServiceMessageVisitor>(_ table: inout V) {
        opaque(
            &table, .amf, .openais080,
            "amf.component-register", "amf.component-error-report", "amf.clc-cleanup-completed", "amf.healthcheck-tmo", "amf.response"
        )
        opaque(
            &table, .lck, .openais080,
            "lck.resourceopen", "lck.resourceclose", "lck.resourcelock", "lck.resourceunlock", "lck.resourcelockorphan", "lck.lockpurge"
        )
        opaque(
            &table, .lck, .corosync1,
            "lck.resourceopen", "lck.resourceopenasync", "lck.resourceclose", "lck.resourcelock", "lck.resourcelockasync",
            "lck.resourceunlock", "lck.resourceunlockasync", "lck.lockpurge", "lck.limitget", "lck.resourcelock-timeout",
            "lck.sync-resource", "lck.sync-resource-lock", "lck.sync-resource-refcount"
        )
        opaque(
            &table, .msg, .openais080,
            "msg.queueopen", "msg.queueclose", "msg.queuestatusget", "msg.queueunlink", "msg.queuegroupcreate", "msg.queuegroupinsert",
            "msg.queuegroupremove", "msg.queuegroupdelete", "msg.queuegrouptrack", "msg.queuegrouptrackstop", "msg.messagesend",
            "msg.messageget", "msg.messagecancel", "msg.messagesendreceive", "msg.messagereply"
        )
        opaque(
            &table, .msg, .corosync1,
            "msg.queueopen", "msg.queueopenasync", "msg.queueclose", "msg.queuestatusget", "msg.queueretentiontimeset", "msg.queueunlink",
            "msg.queuegroupcreate", "msg.queuegroupinsert", "msg.queuegroupremove", "msg.queuegroupdelete", "msg.queuegrouptrack",
            "msg.queuegrouptrackstop", "msg.queuegroupnotificationfree", "msg.messagesend", "msg.messagesendasync", "msg.messageget",
            "msg.messagedatafree", "msg.messagecancel", "msg.messagesendreceive", "msg.messagereply", "msg.messagereplyasync",
            "msg.queuecapacitythresholdsset", "msg.queuecapacitythresholdsget", "msg.metadatasizeget", "msg.limitget", "msg.sync-queue",
            "msg.sync-queue-message", "msg.sync-queue-refcount", "msg.sync-group", "msg.sync-group-member", "msg.sync-reply",
            "msg.queue-timeout", "msg.messageget-timeout", "msg.sendreceive-timeout"
        )
    }

    @inlinable
    static func opaque<V: ServiceMessageVisitor>(
        _ table: inout V,
        _ service: ClusterService,
        _ generation: TotemGeneration,
        _ names: StaticString...
    ) {
        for (number, name) in names.enumerated() {
            let function = OpaqueFunction(service, number: UInt16(number), of: generation)
            let row = ServiceMessageRow(name, .service(service, function.number), generation...generation, kind: .opaque(function))
            table.message(row, Body.opaque) { OpaqueServiceMessage(of: $0.generation) }
        }
    }

    /// cman on Totem (docs/protocol/cman-on-totem.md#messages). These are the only messages in 2005.
    @inlinable
    static func cman<V: ServiceMessageVisitor>(_ table: inout V) {
        cman(&table, .ack, "cman.ack", .totem2005 ... .corosync1)
        cman(&table, .portOpened, "cman.portopened", .totem2005 ... .corosync1, .number(" port ", "port"))
        cman(&table, .portClosed, "cman.portclosed", .totem2005 ... .corosync1, .number(" port ", "port"))
        cman(&table, .barrier, "cman.barrier", .totem2005 ... .corosync1, .label(" ", "subcmd"), .text(" ", "name"))
        cman(
            &table, .transition, "cman.transition", .openais080 ... .corosync1,
            .text(" ", "clustername"), .number(" votes ", "votes"), .number(" expected ", "expected_votes"),
            .number(" config ", "config_version"), .flags(" ", "transition.flags")
        )
        cman(&table, .killNode, "cman.killnode", .totem2005 ... .corosync1, .number(" node ", "nodeid"), .label(" ", "reason"))
        cman(&table, .leave, "cman.leave", .totem2005 ... .corosync1, .label(" ", "reason"))
        cman(
            &table, .reconfigure, "cman.reconfigure", .totem2005 ... .corosync1,
            .label(" ", "param"), .number(" node ", "nodeid"), .number(" value ", "value")
        )
        cman(&table, .portEnquiry, "cman.portenq", .openais080 ... .corosync1)
        cman(&table, .portStatus, "cman.portstatus", .openais080 ... .corosync1, .bits(" ports ", "port_bits"))
        cman(
            &table, .fenceStatus, "cman.fencestatus", .openais080 ... .corosync1,
            .number(" node ", "nodeid"), .choice("fenced", zero: " not fenced", other: " fenced")
        )
        cman(
            &table, .joinRequest, "cman.joinreq", .totem2005 ... .totem2005,
            .text(" ", "name"), .text(" cluster ", "clustername"), .number(" node ", "nodeid"), .number(" votes ", "votes"),
            .number(" expected ", "expected_votes"), .number(" config ", "config_version")
        )
        cman(&table, .joinConfirmation, "cman.joinconf", .totem2005 ... .totem2005, .number(" node ", "nodeid"))
        cman(&table, .data, "cman.data", .totem2005 ... .corosync1, .number(" port ", "tgtport"), .size(" ", "data"))
    }

    @inlinable
    static func cman<V: ServiceMessageVisitor>(
        _ table: inout V,
        _ kind: CmanOnTotemKind,
        _ name: StaticString,
        _ generations: ClosedRange<TotemGeneration>,
        _ summary: ServiceSummaryPart...
    ) {
        let line = summary + [.route(from: "srcid", to: "tgtid")]
        table.message(ServiceMessageRow(name, .cman(kind.command), generations, summary: line, kind: .cman(kind)), Body.cman) {
            CmanOnTotemMessage(kind, $0)
        }
    }
}
