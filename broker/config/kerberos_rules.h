/* Maps a Kerberos principal to a user name, by sasl.kerberos.principal.to.local.rules. Source:
 * Kafka's KerberosShortNamer and KerberosRule.
 *
 * DEFAULT maps a principal of the default realm to its first component. Any other rule is
 *
 *   RULE:[COUNT:FORMAT](PATTERN)s/FROM/TO/g/L
 *
 * where the parts after the brackets are optional. It applies to principals with COUNT components.
 * FORMAT makes a name from $0, the realm, and the components $1 and $2. If PATTERN matches all of
 * that name, the substitution is made, and L or U changes the case. The first rule that applies
 * decides, and fails if its result contains "/" or "@". Any thread may call these functions. */
#pragma once

#include "common/base/config.h"

#define KERBEROS_RULES_SETTING "sasl.kerberos.principal.to.local.rules"

/* Returns ERR_INVALID, with the faulty rule in `text`, if a rule is malformed. */
enum err kerberos_rules_check(struct setting_list rules, struct err_text *text);
/* Returns the user name, which the caller frees, or NULL with the cause in `text`. */
char *kerberos_rules_apply(struct setting_list rules, const char *default_realm,
                           const char *principal, struct err_text *text);
