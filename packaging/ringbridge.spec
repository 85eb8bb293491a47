# Packs the released archive for SLES and RHEL; nothing is compiled. scripts/package runs it. By hand, run this in a
# directory with all the sources below, and set SOURCE_DATE_EPOCH for a reproducible package:
#   rpmbuild -bb --define "_sourcedir $PWD" --define "release_version VERSION" \
#       --define "release_licence EXPRESSION" ringbridge.spec
# The archive has the licence expression in share/doc/ringbridge/copyright.
%global _buildhost reproducible
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
# The executable is static.
%global __requires_exclude .*
%{!?release_licence: %global release_licence see /usr/share/doc/ringbridge/copyright}
%{!?_unitdir: %global _unitdir /usr/lib/systemd/system}

Name: ringbridge
Version: %{release_version}
Release: 1
Summary: Rolling upgrades of corosync and Pacemaker clusters
License: %{release_licence}
Group: Productivity/Clustering/HA
Source0: ringbridge-%{version}-%{_target_cpu}.tar.gz
Source1: ringbridge.logrotate
Source2: installed
Source3: removing
Source4: removed
Requires(preun): coreutils findutils

%description
Upgrades a cluster one node at a time, also across incompatible wire
protocols: corosync 2 to 3, udpu to knet, cman to corosync. Also decodes
cluster packets, and diagnoses outages from captures and logs.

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
