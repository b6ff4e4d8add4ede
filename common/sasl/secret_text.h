/* Recognizes secrets in settings, and placeholders that stand where a secret belongs. A placeholder
 * is "${NAME}" or "${NAME:...}". If it were accepted as a password, anyone who has seen the
 * template could log in. */
#pragma once

#include "common/base/config.h"

/* Tests text in which variables may be written. */
bool secret_text_has_placeholder(const char *text);
/* Tests a secret from a source without variables, such as a password file. Only a whole placeholder
 * counts there, so that a generated password may contain any characters. */
bool secret_text_is_placeholder(const char *text);
/* Returns true if a setting's unresolved `value` contains a password or a private key itself. */
bool secret_text_is_in_setting(const struct setting_def *def, const char *value);
