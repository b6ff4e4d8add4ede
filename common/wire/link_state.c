#include "common/wire/link_state.h"

#include "common/base/prelude.h"

static const struct {
    const char *name;
    const char *remedy;
} states[LINK_STATES] = {
    [LINK_UNKNOWN] = {"unknown", ""},
    [LINK_OK] = {"ok", ""},
    [LINK_REFUSED] = {"refused", "check the peer's listeners, advertised.listeners and connection "
                                 "limits, and the firewall rules for that port"},
    [LINK_SILENT] =
        {"silent",
         "check the route to that port for delay and packet loss, and the firewall rules"},
    [LINK_NAME] = {"name", "correct the DNS or hosts entry, or the peer's advertised address"},
    [LINK_CERTIFICATE] = {"certificate",
                          "check the names and dates of both nodes' TLS certificates, and their "
                          "truststores"},
    [LINK_LOGIN] = {"login", "check that listener's SASL settings on both nodes, and that the "
                             "node's principal has ClusterAction on the cluster"},
};

const char *link_state_name(enum link_state state)
{
    ASSERT(state < LINK_STATES);
    return states[state].name;
}

const char *link_state_remedy(enum link_state state)
{
    ASSERT(state < LINK_STATES);
    return states[state].remedy;
}
