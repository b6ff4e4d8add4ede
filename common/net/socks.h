/* A connection layer for SOCKS 5 proxies without authentication (RFC 1928), such as `ssh -D`. The
 * socket connects to the proxy, which resolves the target's host name. */
#pragma once

#include "common/net/handshake_layer.h"

/* Creates the SOCKS handshake that asks the proxy to connect to `host` (an IP address or a name of
 * up to 255 bytes) and `port`. Pass the result to net_conn_layer. */
struct net_layer *net_socks_layer(const char *host, uint16_t port);
