#include "console/features/security/security_syntax.h"

#include "console/core/text/command.h"
#include "console/features/security/acl_syntax.h"
#include "console/features/security/policy_syntax.h"
#include "console/features/security/quota_syntax.h"
#include "console/features/security/syntax.h"
#include "console/features/security/user_syntax.h"

static const struct security_syntax *const syntaxes[SECURITY_KINDS] = {
    [SECURITY_USER] = &user_syntax,
    [SECURITY_ACL] = &acl_syntax,
    [SECURITY_QUOTA] = &quota_syntax,
    [SECURITY_POLICY] = &policy_syntax,
};

/* Lines also come from the change journal, so the parser repeats the command table's checks. The
 * word "deny" stands for `create --deny`, which a user of that name could otherwise imitate. */
static const struct form {
    enum security_kind kind;
    const char *word;
    enum security_verb verb;
    int min_arguments;
} forms[] = {
    {SECURITY_USER, "create", SECURITY_SET, 1},     {SECURITY_USER, "alter", SECURITY_PASSWORD, 1},
    {SECURITY_USER, "delete", SECURITY_DELETE, 1},  {SECURITY_ACL, "list", SECURITY_LIST, 0},
    {SECURITY_ACL, "create", SECURITY_SET, 2},      {SECURITY_ACL, "deny", SECURITY_DENY, 3},
    {SECURITY_ACL, "delete", SECURITY_DELETE, 1},   {SECURITY_ACL, "check", SECURITY_EXPLAIN, 3},
    {SECURITY_QUOTA, "list", SECURITY_LIST, 0},     {SECURITY_QUOTA, "alter", SECURITY_SET, 2},
    {SECURITY_QUOTA, "delete", SECURITY_DELETE, 1}, {SECURITY_POLICY, "list", SECURITY_LIST, 0},
    {SECURITY_POLICY, "alter", SECURITY_SET, 2},    {SECURITY_POLICY, "delete", SECURITY_DELETE, 1},
};

static bool parse_form(struct arena *arena, const struct form *form, char *words[], int count,
                       struct security_command *out, struct err_text *text)
{
    if (count < form->min_arguments) {
        return ERR_FAIL(text, false, "%s %s: expected more arguments",
                        security_kinds[form->kind].command, form->word);
    }
    *out = (struct security_command){
        .kind = form->kind, .verb = form->verb == SECURITY_DENY ? SECURITY_SET : form->verb};
    return syntaxes[form->kind]->parse(
        &(struct security_parser){arena, out, text, form->word, words, count});
}

/* Returns copies of the words with their spaces escaped. Returns NULL if one is empty, or if they
 * do not fit in a line after `used_bytes`. */
static char **escape_words(struct arena *arena, const char *const words[], int count,
                           size_t used_bytes, struct err_text *text)
{
    char **escaped = arena_array(arena, (size_t)count + 1, sizeof *escaped);
    for (int i = 0; i < count; i++) {
        if (words[i][0] == '\0') {
            return ERR_FAIL(text, NULL, "an argument is empty");
        }
        escaped[i] = arena_strdup(arena, security_escape_only(arena, words[i], ""));
        used_bytes += strlen(escaped[i]) + 1;
    }
    return used_bytes <= SECURITY_LINE_BYTES && count <= COMMANDS_MAX_WORDS
               ? escaped
               : ERR_FAIL(text, NULL, "the command is too long; split it");
}

bool security_parse_arguments(struct arena *arena, enum security_kind kind, enum security_verb verb,
                              const char *const words[], int count, struct security_command *out,
                              struct err_text *text)
{
    const struct form *form =
        ARRAY_FIND(one, forms, ARRAY_LENGTH(forms), one->kind == kind && one->verb == verb);
    ASSERT(form != NULL);
    size_t name_bytes = strlen(TEXT_FORMAT("%s %s ", security_kinds[kind].command, form->word));
    char **escaped = escape_words(arena, words, count, name_bytes, text);
    return escaped != NULL && parse_form(arena, form, escaped, count, out, text);
}

bool security_parse_command(struct arena *arena, const char *line, struct security_command *out,
                            struct err_text *text)
{
    char *words[COMMANDS_MAX_WORDS] = {NULL};
    int count = 0;
    char *rest = arena_strdup(arena, line);
    const char *noun = strsep(&rest, " ");
    const char *verb = strsep(&rest, " ");
    while (rest != NULL && count < COMMANDS_MAX_WORDS) {
        words[count++] = strsep(&rest, " ");
    }
    FOR_EACH(form, forms, ARRAY_LENGTH(forms)) {
        if (str_equal(noun, security_kinds[form->kind].command) && str_equal(verb, form->word) &&
            rest == NULL) {
            return parse_form(arena, form, words, count, out, text);
        }
    }
    return ERR_FAIL(text, false, "%.200s: expected a user, acl or quota command with its arguments",
                    line);
}

bool security_view_command(const char *const words[], int count, char line[SECURITY_LINE_BYTES],
                           struct err_text *text)
{
    LOCAL_ARENA(arena);
    struct security_command c;
    char **escaped = escape_words(&arena, words, count, 0, text);
    if (escaped == NULL) {
        return false;
    }
    char *end = line;
    for (int i = 0; i < count; i++) {
        end = stpcpy(stpcpy(end, i > 0 ? " " : ""), escaped[i]);
    }
    return security_parse_command(&arena, line, &c, text);
}

bool security_command_selects(const struct security_command *c, const struct security_entry *e)
{
    return ARRAY_ANY(filter, c->entries.items, c->entries.count,
                     syntaxes[c->kind]->selects(c, filter, e));
}

static const char *delete_command_of(struct arena *arena, const char *name)
{
    int noun = (int)strcspn(name, " ");
    const char *rest = name + noun;
    if (strncmp(name, "acl ", 4) != 0) {
        return arena_printf(arena, "%.*s delete%s", noun, name, rest);
    }
    int permission = 1 + (int)strcspn(rest + 1, " ");
    return arena_printf(arena, "acl delete%s%s%.*s", rest + permission,
                        strstr(name, " host=") == NULL ? " host=*" : "", permission, rest);
}

const char *security_delete_command(struct arena *arena, const struct security_entry *e)
{
    return delete_command_of(arena, e->name);
}

bool security_parse_name(struct arena *arena, const char *name, struct security_entry *out)
{
    struct security_command c;
    if (!security_parse_command(arena, delete_command_of(arena, name), &c, NULL)) {
        return false;
    }
    *out = c.entries.items[0];
    if ((c.kind == SECURITY_ACL && (out->acl.resource_name == NULL || out->acl.host == NULL)) ||
        (c.kind >= SECURITY_QUOTA && out->quota == NULL)) {
        return false;
    }
    security_name_entry(arena, out);
    return strcmp(out->name, name) == 0;
}
