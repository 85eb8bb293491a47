"""The services of the cluster, and the scripts that set up a sound system for them."""

from typing import NamedTuple

from lab.migration.configuration import public_address


class Service(NamedTuple):
    """A volume with ext4, an address and an application."""

    name: str
    address: str
    port: int
    group: str
    volume: str

    @property
    def mapping(self) -> str:
        """The volume's name in the device-mapper."""
        return f"{self.group}-{self.volume}"


DATABASE = Service("db", public_address(201), 5432, "vg_db", "data")
WEB = Service("web", public_address(202), 80, "vg_files", "home")
SERVICES = (DATABASE, WEB)
NODE_PORT = 11111
"""ricci's. It answers on every address of an old node, and on none of a new one."""
BLOCKED_PORT = 8081
"""The old Apache listens on it behind a firewall, and the new one does not."""

PROGRAMS = "/usr/lib/postgresql/15/bin"
DATA = "/var/lib/pgsql/data"
HTTPD_CONF = "/etc/httpd/conf/httpd.conf"
LVM_CONF = "/etc/lvm/lvm.conf"
LOCALE = "/usr/lib/locale/en_US.utf8"
LISTEN_ADDRESSES = f"listen_addresses = '{DATABASE.address}'"

RESOURCE_MANAGER = f"""<rm status_poll_interval="30">
<failoverdomains><failoverdomain name="both" nofailback="1" ordered="1" restricted="1">
<failoverdomainnode name="node1" priority="1"/><failoverdomainnode name="node2" priority="2"/>
</failoverdomain></failoverdomains>
<resources>
<lvm name="dblv" vg_name="vg_db" lv_name="data"/>
<fs name="dbfs" device="/dev/vg_db/data" mountpoint="/var/lib/pgsql" fstype="ext4" force_unmount="1"/>
<ip address="{DATABASE.address}/24" monitor_link="off" sleeptime="1"/>
<postgres-8 name="pg" config_file="{DATA}/postgresql.conf" postmaster_user="postgres"
 postmaster_options="-D {DATA}" startup_wait="60"/>
<lvm name="filesvg" vg_name="vg_files"/>
<fs name="filesfs" device="/dev/vg_files/home" mountpoint="/srv/files" fstype="ext4" force_unmount="1"/>
<apache name="www" server_root="/etc/httpd" config_file="conf/httpd.conf" shutdown_wait="20"/>
<ip address="{WEB.address}/24" sleeptime="1"/>
</resources>
<service name="db" domain="both" recovery="relocate">
<lvm ref="dblv"/><fs ref="dbfs"/><ip ref="{DATABASE.address}/24"/><postgres-8 ref="pg"/>
</service>
<service name="web" domain="both" recovery="relocate">
<lvm ref="filesvg"/><fs ref="filesfs"/><ip ref="{WEB.address}/24"/><apache ref="www"/>
</service>
</rm>"""

_ANY_SYSTEM = f"""
grep -q ^apache: /etc/passwd || echo apache:x:48:48::/var/www:/bin/false >> /etc/passwd
grep -q ^apache: /etc/group || echo apache:x:48: >> /etc/group
sed -i 's|^postgres:.*|postgres:x:26:26::/var/lib/pgsql:/bin/sh|' /etc/passwd
mkdir -p /etc/httpd/conf /var/log/httpd /var/lib/pgsql /srv/files
install -d -o postgres -g postgres /run/postgresql
ln -sfn C.utf8 {LOCALE}
ln -sf {PROGRAMS}/pg_ctl {PROGRAMS}/psql /usr/bin
ln -sfn /usr/lib/apache2/modules /etc/httpd/modules
cat > {HTTPD_CONF} << END
ServerRoot /etc/httpd
ServerName shop
LoadModule mpm_prefork_module modules/mod_mpm_prefork.so
LoadModule authz_core_module modules/mod_authz_core.so
LoadModule status_module modules/mod_status.so
User apache
Group apache
StartServers 2
MinSpareServers 1
PidFile /run/httpd.pid
ErrorLog /var/log/httpd/error_log
DocumentRoot /srv/files/html
<Location /server-status>
SetHandler server-status
Require all granted
</Location>
END
"""
OLD_SYSTEM = f"""{_ANY_SYSTEM}
ln -sf {PROGRAMS}/postgres /usr/bin/postmaster
ln -sf apache2 /usr/sbin/httpd
printf 'Listen %s\\n' {WEB.port} {BLOCKED_PORT} >> {HTTPD_CONF}
printf 'activation {{\\n volume_list = [ "vg_root", "@%s" ]\\n}}\\n' "$(hostname)" > {LVM_CONF}
"""
NEW_SYSTEM = f"""{_ANY_SYSTEM}
echo 'Listen {WEB.address}:{WEB.port}' >> {HTTPD_CONF}
printf 'activation {{\\n volume_list = [ "vg_root" ]\\n}}\\n' > {LVM_CONF}
"""
"""It has done each task of conversion.txt. Running it again undoes a mistake in one of these files."""

FILL_VOLUMES = f"""
mount /run/device-mapper/{DATABASE.mapping} /var/lib/pgsql
mount /run/device-mapper/{WEB.mapping} /srv/files
mkdir /srv/files/html
echo '<html>The shop is open.</html>' > /srv/files/html/index.html
chown postgres:postgres /var/lib/pgsql
su - postgres -c '{PROGRAMS}/initdb --no-sync --locale=en_US.utf8 --wal-segsize=1 --auth=trust {DATA}'
su - postgres -c 'pg_ctl start -D {DATA} && psql -c "create table orders (id int primary key)" &&
    psql -c "create index on orders ((id::text))" && pg_ctl stop -D {DATA}'
echo 'host all postgres samenet trust' >> {DATA}/pg_hba.conf
cat >> {DATA}/postgresql.conf << END
{LISTEN_ADDRESSES}
shared_preload_libraries = 'pg_stat_statements'
END
"""


def listener(port: int) -> str:
    """A command that accepts connections on every address, and says nothing."""
    return (
        "/usr/bin/perl -MSocket -e 'socket L, AF_INET, SOCK_STREAM, 0; setsockopt L, SOL_SOCKET, SO_REUSEADDR, 1;"
        f" bind L, sockaddr_in({port}, INADDR_ANY); listen L, 9; close C while accept C, L'"
    )
