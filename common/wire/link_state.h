/* The state of a link, which is the path from one node to one listener of another node. */
#pragma once

/* The numbers are wire values of DescribeLinks. */
enum link_state {
    LINK_UNKNOWN, /* No probe has finished, a failure is not confirmed, or the peer is down. */
    LINK_OK,
    /* The remaining states are the causes of a failure. */
    LINK_REFUSED, /* The connection is refused or closed. */
    LINK_SILENT,  /* There is no route or no response. */
    LINK_NAME,    /* The host name has no address, or the address leads to another node. */
    LINK_CERTIFICATE,
    LINK_LOGIN, /* SASL fails, or the node's principal is not authorized. */
    LINK_STATES
};

/* These return static text. The remedy is "" unless the state is a failure. */
const char *link_state_name(enum link_state state);
const char *link_state_remedy(enum link_state state);
