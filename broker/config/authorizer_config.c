/* Reads and checks the settings of the authorizer. */
#include <string.h>
#include <strings.h>

#include "broker/config/config_internal.h"

#define STANDARD_AUTHORIZER "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

bool broker_settings_has_authorizer(const struct broker_settings *bs)
{
    const char *name = settings_string(bs->values, "authorizer.class.name");
    return name != NULL && name[0] != '\0';
}

struct setting_list broker_settings_super_users(const struct broker_settings *bs,
                                                struct arena *arena)
{
    const char *value = settings_string(bs->values, "super.users");
    char *rest = arena_strdup(arena, value != NULL ? value : "");
    const char **users = arena_array(arena, strlen(rest) / 2 + 1, sizeof *users);
    size_t count = 0;
    while (rest != NULL) {
        char *user = strsep(&rest, ";");
        user += strspn(user, " \t\n");
        for (size_t n = strlen(user); n > 0 && strchr(" \t\n", user[n - 1]) != NULL; n--) {
            user[n - 1] = '\0';
        }
        if (user[0] != '\0') {
            users[count++] = user;
        }
    }
    return (struct setting_list){.items = users, .count = count};
}

bool broker_settings_starts_early(const struct broker_settings *bs, const char *listener)
{
    if (!settings_has_value(bs->values, "early.start.listeners")) {
        return broker_settings_is_controller_listener(bs, listener);
    }
    struct setting_list names = settings_list(bs->values, "early.start.listeners");
    for (size_t i = 0; i < names.count; i++) {
        if (strcasecmp(names.items[i], listener) == 0) {
            return true;
        }
    }
    return false;
}

static bool check_super_users(const struct broker_settings *bs, struct err_text *text)
{
    struct arena arena = {0};
    struct setting_list users = broker_settings_super_users(bs, &arena);
    bool is_valid = true;
    for (size_t i = 0; is_valid && i < users.count; i++) {
        /* Every principal has the type User, so any other entry could never match. */
        if (strncmp(users.items[i], "User:", 5) != 0 || strstr(users.items[i], ",User:") != NULL ||
            strstr(users.items[i], " User:") != NULL) {
            err_set(text,
                    "super.users contains \"%s\": write User:NAME and separate principals with "
                    "semicolons, as in User:admin;User:broker",
                    users.items[i]);
            is_valid = false;
        }
    }
    arena_free(&arena);
    if (is_valid && users.count > 0 && !broker_settings_has_authorizer(bs)) {
        err_set(text, "super.users is set, but without an authorizer every client has full access: "
                      "set authorizer.class.name=" STANDARD_AUTHORIZER);
        return false;
    }
    return is_valid;
}

static bool check_early_listeners(const struct broker_settings *bs, struct err_text *text)
{
    /* There are no listeners if they are invalid, which is reported separately. */
    if (!settings_has_value(bs->values, "early.start.listeners") || bs->listeners.count == 0) {
        return true;
    }
    struct setting_list names = settings_list(bs->values, "early.start.listeners");
    for (size_t i = 0; i < names.count; i++) {
        if (endpoints_find(&bs->listeners, names.items[i]) == NULL) {
            err_set(text, "early.start.listeners contains %s, which is not in listeners",
                    names.items[i]);
            return false;
        }
    }
    return true;
}

const char *broker_settings_check_authorizer(const struct broker_settings *bs,
                                             struct err_text *text)
{
    if (broker_settings_has_authorizer(bs) &&
        strcmp(settings_string(bs->values, "authorizer.class.name"), STANDARD_AUTHORIZER) != 0) {
        err_set(text, "this value of authorizer.class.name is not supported, because Java plug-ins "
                      "cannot be loaded: use " STANDARD_AUTHORIZER);
        return "authorizer.class.name";
    }
    if (!check_super_users(bs, text)) {
        return "super.users";
    }
    return check_early_listeners(bs, text) ? NULL : "early.start.listeners";
}
