#include "console/core/app/interactive/console_options.h"

#include "common/base/ini.h"
#include "console/core/text/shared_options.h"

static const char *parse_theme(void *member, const char *value)
{
    struct console_options *o = member;
    o->theme_is_set = true;
    return theme_by_name(value, &o->display.theme) ? nullptr : THEME_NAMES;
}

static const char *parse_no_mouse(void *member, UNUSED const char *value)
{
    struct console_options *o = member;
    o->mouse_is_set = true;
    o->display.no_mouse = true;
    return nullptr;
}

const struct parameter console_options_parameters[] = {
    {"redact", 0, nullptr, "hash the names of topics, groups, hosts and clients in recordings",
     STORED_IN(struct console_options, redacts), .position = 170},
    {"theme", 0, "auto|dark|light|colour-blind", "the colours of the console (default: auto)",
     STORED_IN_WHOLE(struct console_options), .parse = parse_theme, .position = 890},
    {"no-mouse", 0, nullptr, "leave the mouse to the terminal, so that it selects text",
     STORED_IN_WHOLE(struct console_options), .parse = parse_no_mouse},
    {OPTION_FROM, STORED_IN(struct console_options, from)},
    {.name = nullptr},
};

static enum err apply_display_setting(void *ctx, const struct ini_entry *e, struct err_text *text)
{
    struct console_options *o = ctx;
    struct ui_display unused;
    bool is_theme = strcmp(e->key, "theme") == 0;
    struct ui_display *to = (is_theme ? o->theme_is_set : o->mouse_is_set) ? &unused : &o->display;
    if (is_theme ? !theme_by_name(e->value, &to->theme)
                 : strcmp(e->value, "true") != 0 && strcmp(e->value, "false") != 0) {
        return ERR_FAIL(text, ERR_INVALID, "%.300s:%d: %s = %.60s: expected %s", e->file, e->line,
                        e->key, e->value, is_theme ? THEME_NAMES : "true or false");
    }
    to->no_mouse = is_theme ? o->display.no_mouse : strcmp(e->value, "false") == 0;
    return ERR_NONE;
}

enum err console_options_load_display(struct console_options *o, struct err_text *text)
{
    return context_read_display_settings(apply_display_setting, o, text);
}
