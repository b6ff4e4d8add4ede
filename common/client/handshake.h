/* The connection handshake. */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/wire.h"

struct call;
struct client_conn;

/* Starts a SASL exchange by sending SaslHandshake. */
void client_handshake_authenticate(struct client_conn *c, int64_t now_ms);
void client_handshake_start(struct client_conn *c, int64_t now_ms);
/* Passes `challenge` to the SASL mechanism, then sends its reply or finishes the handshake. */
enum err client_handshake_continue_sasl(struct client_conn *c, struct slice challenge,
                                        int64_t now_ms, struct err_text *text);
/* Handles the response to an ApiVersions, SaslHandshake or SaslAuthenticate request. */
enum err client_handshake_on_response(struct client_conn *c, const struct call *call,
                                      struct buf *frame, struct wire_in in, int64_t now_ms,
                                      struct err_text *text);
