# Packs the released archive for SLES and RHEL; nothing is compiled. scripts/package calls it, or, beside the archive:
#   rpmbuild -bb --define "_sourcedir $PWD" --define "release_version 0.1.0" ringbridge.spec
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
# One executable that needs nothing of its host.
%global __requires_exclude .*
%{!?_unitdir: %global _unitdir /usr/lib/systemd/system}

Name: ringbridge
Version: %{release_version}
Release: 1
Summary: Change the wire protocol of a running cluster node by node
License: Apache-2.0
Group: Productivity/Clustering/HA
Source0: ringbridge-%{version}-%{_target_cpu}.tar.gz
Source1: ringbridge.logrotate
Source2: installed
Source3: removing
Source4: removed
Requires(preun): coreutils findutils

%description
Joins corosync 2 and corosync 3 in one ring, or kernel cman (Red Hat clusters
of 2004 to 2006) and corosync, while a cluster is upgraded without a full
stop, and decodes captures of all of them.

%install
mkdir -p %{buildroot}/usr %{buildroot}/etc/ringbridge %{buildroot}/etc/logrotate.d
tar -xzf %{SOURCE0} --strip-components=1 --no-same-owner -C %{buildroot}/usr
install -m 0644 %{SOURCE1} %{buildroot}/etc/logrotate.d/ringbridge

%post -f %{SOURCE2}
%preun -f %{SOURCE3}
%postun -f %{SOURCE4}

%files
/usr/bin/ringbridge
%{_unitdir}/ringbridge-*.service
/usr/share/bash-completion/completions/ringbridge
/usr/share/zsh/site-functions/_ringbridge
/usr/share/fish/vendor_completions.d/ringbridge.fish
/usr/share/ringbridge
%license /usr/share/licenses/ringbridge
%doc /usr/share/man/man1/ringbridge*
%doc /usr/share/man/man5/*.yaml.5*
%doc /usr/share/doc/ringbridge
%dir /etc/ringbridge
%config(noreplace) /etc/logrotate.d/ringbridge
