/// The parameters of today's versions of the fence agents that RHEL 4 to 6 had (fence-agents 08047403,
/// tests/data/metadata).
package enum FenceAgents {
    static let ipmi: Set = ["fence_ipmilan", "fence_idrac", "fence_ilo3", "fence_ilo4", "fence_imm"]
    static let virtual: Set = ["fence_xvm", "fence_virt"]
    /// The prefixes of agents for management controllers, which serve one host and ignore `nodename`.
    static let controllers = ["ipmilan", "ilo", "drac", "idrac", "imm", "rsa", "rsb", "redfish", "amt"]
    /// By deprecated parameter, the one that `obsoletes` it in the metadata.
    static let successors = [
        "cmd_prompt": "command_prompt", "debug": "debug_file", "hidden_page": "page", "ipaddr": "ip",
        "login": "username", "passwd": "password", "passwd_script": "password_script", "port": "plug",
        "ribcl": "ribcl_version", "secure": "ssh", "sudo": "use_sudo",
    ]

    private static let general = """
        action debug debug_file delay disable_timeout login_timeout plug plug_separator port power_timeout power_wait \
        quiet retry_on shell_timeout stonith_status_sleep verbose verbose_level
        """
    private static let login = """
        \(general) ip ipaddr ipport login username passwd passwd_script password password_script separator port_as_ip
        """
    private static let shell = """
        \(login) cmd_prompt command_prompt identity_file inet4_only inet6_only secure ssh ssh_options ssh_path telnet_path
        """
    private static let snmp = """
        \(login) community snmp_auth_prot snmp_priv_passwd snmp_priv_passwd_script snmp_priv_prot snmp_sec_level \
        snmp_version snmpget_path snmpset_path snmpwalk_path
        """
    private static let tls = "\(login) gnutlscli_path notls ssl ssl_insecure ssl_secure"
    private static let sudo = "sudo sudo_path use_sudo"

    /// The names of agents, without `fence_`, and those of their parameters.
    private static let families = [
        ("alom ilo_moonshot ilo_mp ldom rsa rsb wti brocade", shell),
        ("apc", "\(shell) switch"),
        ("bladecenter hds_cb hpblade", "\(shell) missing_as_off"),
        ("drac5", "\(shell) drac_version"),
        ("ilo_ssh ilo3_ssh ilo4_ssh", "\(shell) method"),
        ("lpar", "\(shell) hmc_version managed"),
        ("virsh", "\(shell) \(sudo) missing_as_off"),
        ("vmware", "\(shell) exec vmware_datacenter vmware_type"),
        ("drac sanbox2", "\(login) cmd_prompt command_prompt telnet_path"),
        ("eps", "\(login) hidden_page page"),
        ("apc_snmp cisco_mds eaton_snmp emerson ibmblade ifmib intelmodular ipdu", snmp),
        ("cisco_ucs", "\(tls) missing_as_off suborg"),
        ("ilo ilo2", "\(tls) ribcl ribcl_version tls1.0"),
        ("rhevm", "\(tls) api_path api_version cookie_file disable_http_filter use_cookies"),
        ("vmware_soap", tls),
        (
            "ipmilan idrac ilo3 ilo4 imm",
            "\(login) \(sudo) auth cipher hexadecimal_kg ipmitool_path ipmitool_timeout lanplus method privlvl target"
        ),
        ("kdump", "action family ipport nodename timeout verbose"),
        ("mpath", "\(general) \(sudo) devices key mpathpersist_path store_path"),
        ("scsi", "\(general) aptpl devices key key_value logfile readonly sg_persist_path sg_turs_path vgs_path"),
        (
            "xvm virt",
            "action auth channel_address debug delay hash ip_family ipaddr ipport key_file multicast_address "
                + "multicast_ttl retrans serial_device serial_params timeout use_uuid vsock"
        ),
    ]

    package static func isKnown(_ agent: String) -> Bool { parameters[agent] != nil }

    /// By agent.
    static let parameters = Dictionary(
        uniqueKeysWithValues: families.flatMap { agents, parameters in
            let names = Set(parameters.split(separator: " ").map(String.init))
            return agents.split(separator: " ").map { ("fence_\($0)", names) }
        }
    )
}
