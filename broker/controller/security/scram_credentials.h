/* Turns a SCRAM credential into a metadata record, for the controller and `barnabasd format`. */
#pragma once

#include "broker/metadata/record_serde.h"
#include "common/wire/messages/alter_user_scram_credentials.h"

/* Checks the iteration count and the sizes of a credential whose mechanism is valid. Returns NULL
 * if they are acceptable, or else a static message. */
const char *
scram_upsertion_problem(const struct alter_user_scram_credentials_request_upsertion *user);
/* Appends the UserScramCredentialRecord of an acceptable credential. The record holds only derived
 * keys, which are not sufficient to log in. */
void scram_upsertion_record(const struct alter_user_scram_credentials_request_upsertion *user,
                            struct record_list *records);
