/* Parses the --add-scram arguments of `barnabasd format`, which have the syntax of `kafka-storage
 * format` (KIP-900): MECHANISM=[name=NAME,password=PASSWORD]. --check-scram has the same syntax.
 * Messages never quote a password. */
#include "broker/server/format_scram.h"

#include "broker/controller/security/scram_credentials.h"
#include "broker/metadata/security_entries.h"
#include "broker/security/own_login.h"
#include "broker/server/server_internal.h"
#include "common/base/base64.h"
#include "common/base/utf8.h"
#include "common/sasl/scram.h"
#include "common/sasl/secret_text.h"
#include "common/wire/messages/alter_user_scram_credentials.h"
#include "common/wire/messages/user_scram_credential_record.h"

#define EXPECTED_SYNTAX                                                                            \
    "expected SCRAM-SHA-256=[name=NAME,password=PASSWORD], or the same with SCRAM-SHA-512"

enum field { NAME, PASSWORD, SALT, SALTED_PASSWORD, ITERATIONS, STORED_KEY, SERVER_KEY, FIELDS };
enum { GENERATED_SALT_BYTES = 24, NAME_MAX_BYTES = 1024 };

/* Splits KEY=VALUE,... in place. A value in double quotes may contain commas. */
static bool split_fields(char *rest, const char *values[FIELDS])
{
    static const char *const keys[FIELDS] = {
        "name", "password", "salt", "saltedpassword", "iterations", "storedkey", "serverkey"};
    while (rest != NULL) {
        const char *key = strsep(&rest, "=");
        int field = FIND_INDEX(i, FIELDS, strcmp(key + strspn(key, " "), keys[i]) == 0);
        if (rest == NULL || field < 0 || values[field] != NULL) {
            return false;
        }
        bool quoted = *rest == '"';
        rest += quoted;
        values[field] = strsep(&rest, quoted ? "\"" : ",");
        if (values[field][0] == '\0' || (quoted && (rest == NULL || *strsep(&rest, ",") != '\0'))) {
            return false;
        }
    }
    return true;
}

static struct wire_bytes decode_field(const char *text, uint8_t *to, size_t capacity)
{
    struct slice encoded = {.data = (const uint8_t *)text, .size = strlen(text)};
    return (struct wire_bytes){to, (int32_t)base64_decode(encoded, to, capacity)};
}

/* Kafka lacks this form. Unlike a salted password, the two keys do not suffice to log in. */
static const char *add_keys(const struct alter_user_scram_credentials_request_upsertion *user,
                            const char *values[FIELDS], struct record_list *records)
{
    if (values[STORED_KEY] == NULL || values[SERVER_KEY] == NULL || values[SALT] == NULL ||
        values[PASSWORD] != NULL || values[SALTED_PASSWORD] != NULL) {
        return "give storedkey and serverkey together with salt, and without a password";
    }
    struct scram_keys keys;
    struct user_scram_credential_record record = {
        .name = user->name,
        .mechanism = user->mechanism,
        .salt = user->salt,
        .stored_key = decode_field(values[STORED_KEY], keys.stored, sizeof keys.stored),
        .server_key = decode_field(values[SERVER_KEY], keys.server, sizeof keys.server),
        .iterations = user->iterations};
    if (record.stored_key.size != user->salted_password.size ||
        record.server_key.size != user->salted_password.size) {
        return "storedkey and serverkey must be base64, with the size of the mechanism's hash";
    }
    const char *problem = scram_upsertion_problem(user);
    if (problem == NULL) {
        record_list_add(records, RECORD_USER_SCRAM_CREDENTIAL, 0, &record);
    }
    return problem;
}

/* Returns NULL on success, or else the problem. */
static const char *add_credential(struct env *env, enum sasl_mechanism mechanism,
                                  const char *values[FIELDS], struct record_list *records)
{
    uint8_t salt[SCRAM_SALT_BYTES];
    uint8_t salted[SCRAM_KEY_BYTES] = {0};
    if (values[NAME] == NULL || strlen(values[NAME]) > NAME_MAX_BYTES ||
        !utf8_is_plain(values[NAME], strlen(values[NAME]))) {
        return "name is missing, too long or not valid UTF-8";
    }
    if (values[PASSWORD] != NULL && secret_text_is_placeholder(values[PASSWORD])) {
        return "the password is a ${...} placeholder that was not replaced";
    }
    struct alter_user_scram_credentials_request_upsertion user = {
        .name = wire_str(values[NAME]),
        .mechanism = (int8_t)mechanism,
        .iterations = SCRAM_MIN_ITERATIONS,
        .salt = {salt, GENERATED_SALT_BYTES},
        .salted_password = {salted, (int32_t)scram_key_size(mechanism)}};
    if (values[ITERATIONS] != NULL) {
        char *end;
        long number = strtol(values[ITERATIONS], &end, 10);
        user.iterations = *end == '\0' && number > 0 && number <= INT32_MAX ? (int32_t)number : 0;
    }
    if (values[SALT] != NULL) {
        user.salt = decode_field(values[SALT], salt, sizeof salt);
    } else {
        env_random_bytes(env, salt, GENERATED_SALT_BYTES);
    }
    if (values[STORED_KEY] != NULL || values[SERVER_KEY] != NULL) {
        return add_keys(&user, values, records);
    }
    if (values[PASSWORD] == NULL && values[SALTED_PASSWORD] != NULL && values[SALT] != NULL) {
        user.salted_password = decode_field(values[SALTED_PASSWORD], salted, sizeof salted);
    } else if (values[PASSWORD] == NULL || values[SALTED_PASSWORD] != NULL) {
        return "give either password, or salt and saltedpassword in base64";
    }
    const char *problem = scram_upsertion_problem(&user);
    if (problem == NULL) {
        if (values[PASSWORD] != NULL) {
            scram_salt_password(mechanism, values[PASSWORD],
                                (struct slice){NULL, salt, (size_t)user.salt.size}, user.iterations,
                                salted);
        }
        scram_upsertion_record(&user, records);
    }
    explicit_bzero(salted, sizeof salted);
    return problem;
}

/* Splits an argument in place. Returns false if it is malformed. */
static bool parse_argument(char *rest, enum sasl_mechanism *mechanism, const char *values[FIELDS])
{
    *mechanism = sasl_mechanism_of(strsep(&rest, "="));
    if (scram_key_size(*mechanism) == 0 || rest == NULL || rest[0] != '[' ||
        !ends_with(rest, "]")) {
        return false;
    }
    rest[strlen(rest) - 1] = '\0';
    return split_fields(rest + 1, values);
}

const char *format_add_scram(struct env *env, const char *argument, struct record_list *records)
{
    const char *values[FIELDS] = {NULL};
    enum sasl_mechanism mechanism = SASL_UNSUPPORTED;
    AUTO_FREE char *copy = mem_strdup(argument);
    const char *problem = parse_argument(copy, &mechanism, values)
                              ? add_credential(env, mechanism, values, records)
                              : EXPECTED_SYNTAX;
    explicit_bzero(copy, strlen(argument));
    return problem;
}

enum err format_check_scram(const struct image *image, const char *argument, struct err_text *text)
{
    const char *values[FIELDS] = {NULL};
    enum sasl_mechanism mechanism = SASL_UNSUPPORTED;
    AUTO_FREE char *copy = mem_strdup(argument);
    enum err error = ERR_NONE;
    if (!parse_argument(copy, &mechanism, values) || values[NAME] == NULL ||
        values[PASSWORD] == NULL) {
        error = ERR_FAIL(text, ERR_INVALID, EXPECTED_SYNTAX);
    } else {
        const struct image_scram *stored = image_scram(image, values[NAME], (int8_t)mechanism);
        if (stored != NULL && !own_login_matches(stored, mechanism, values[PASSWORD])) {
            error = ERR_FAIL(text, ERR_ACCESS, "user '%.200s' has another %s password",
                             values[NAME], sasl_mechanism_name(mechanism));
        }
    }
    explicit_bzero(copy, strlen(argument));
    return error;
}
