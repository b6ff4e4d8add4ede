/* Maps the distinguished name of a client certificate to a user name, by the rules in
 * ssl.principal.mapping.rules (KIP-371; Kafka's SslPrincipalMapper).
 *
 * Rules are separated by commas. A rule is DEFAULT, which keeps the name, or
 * RULE:pattern/replacement/ with an optional L or U for lower or upper case. The first rule whose
 * pattern matches the whole name applies. A replacement refers to groups as $1 or ${name}. */
#pragma once

#include "broker/security/principal.h"

struct ssl_principal_mapper;

/* Compiles the rules. Returns NULL, with the faulty rule in `text`, if they are malformed. */
struct ssl_principal_mapper *ssl_principal_mapper_new(const char *rules, struct err_text *text);
void ssl_principal_mapper_free(struct ssl_principal_mapper *mapper); /* NULL is allowed. */
/* Returns the principal with one reference. Returns NULL, with the reason in `text`, if no rule
 * matches or a rule cannot be evaluated within a fixed amount of work. */
struct principal *ssl_principal_mapper_apply(const struct ssl_principal_mapper *mapper,
                                             const char *distinguished_name, struct err_text *text);
