/* Logs in to Amazon MSK with AWS IAM, by the mechanism AWS_MSK_IAM or OAUTHBEARER.
 * Source: aws-msk-iam-auth 2.3.6, whose JAAS options apply. */
#pragma once

#include "common/aws/credentials.h"
#include "common/client/sasl.h"
#include "common/sasl/jaas.h"

#define IAM_MECHANISM     "AWS_MSK_IAM"
#define IAM_OAUTH_HANDLER "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler"

struct iam_login;

/* Does no I/O, and retains no argument. `socks5` is the proxy for STS, or NULL. Returns NULL, and
 * sets `text`, for a JAAS option that is not supported. */
struct iam_login *iam_login_new(bool uses_oauth, const struct jaas *jaas, const char *socks5,
                                struct err_text *text);
/* Frees the login after all of its sessions. Accepts NULL. */
void iam_login_free(struct iam_login *l);
/* Creates the SASL session for one connection to `host`, which is the advertised name. */
struct client_sasl *iam_login_start(struct iam_login *l, const char *host);
/* Appends the message of AWS_MSK_IAM for `host`, or that of OAUTHBEARER if `host` is NULL. `now_ms`
 * is Unix time. */
void iam_login_sign(const struct credentials *credentials, const char *region, const char *host,
                    int64_t now_ms, struct bytes *out);
/* Returns true for an aws* JAAS option that has no effect, such as a misspelled one. */
bool iam_login_ignores_option(const char *name);
