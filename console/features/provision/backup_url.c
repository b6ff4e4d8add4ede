#include "console/features/provision/backup_url.h"

#include "common/base/node_files.h"

enum { ROOT, BUCKET, PREFIX, REGION, ENDPOINT, CONTAINER, ACCOUNT, AZURE_ENDPOINT };

static const struct {
    const char *key;
    const char *parameter; /* in the URL's query, or NULL */
    const char *scheme;    /* of the URLs that may have the parameter; "" for all */
} parts[BACKUP_URL_SETTINGS] = {
    [ROOT] = {"rsm.config.storage.root", NULL, ""},
    [BUCKET] = {"rsm.config.storage.s3.bucket.name", NULL, ""},
    [PREFIX] = {"rsm.config.key.prefix", "prefix", ""},
    [REGION] = {"rsm.config.storage.s3.region", "region", "s3:"},
    [ENDPOINT] = {"rsm.config.storage.s3.endpoint.url", "endpoint", "s3:"},
    [CONTAINER] = {"rsm.config.storage.azure.container.name", NULL, ""},
    [ACCOUNT] = {"rsm.config.storage.azure.account.name", "account", "azure:"},
    [AZURE_ENDPOINT] = {"rsm.config.storage.azure.endpoint.url", "endpoint", "azure:"},
};

static bool parse_query(const char *url, char *query, struct backup_url_setting *out)
{
    while (query != NULL) {
        char *value = strsep(&query, "&");
        const char *name = strsep(&value, "=");
        int at =
            FIND_INDEX(i, BACKUP_URL_SETTINGS,
                       str_equal(parts[i].parameter, name) && starts_with(url, parts[i].scheme));
        if (at < 0 || value == NULL || out[at].value[0] != '\0') {
            return false;
        }
        out[at].value = value;
    }
    return true;
}

static bool parse_location(char *location, struct backup_url_setting *out)
{
    if (starts_with(location, "file:///")) {
        out[ROOT].value = location + strlen("file://");
        return true;
    }
    bool is_azure = starts_with(location, "azure://");
    if (!is_azure && !starts_with(location, "s3://")) {
        return false;
    }
    char *path = location + strlen(is_azure ? "azure://" : "s3://");
    const char *name = strsep(&path, "/");
    out[is_azure ? CONTAINER : BUCKET].value = name;
    out[PREFIX].value = path != NULL ? path : "";
    return name[0] != '\0' && strpbrk(name, ":@") == NULL;
}

enum err backup_url_parse(const char *url, struct arena *arena,
                          struct backup_url_setting out[BACKUP_URL_SETTINGS], struct err_text *text)
{
    for (int i = 0; i < BACKUP_URL_SETTINGS; i++) {
        out[i] = (struct backup_url_setting){parts[i].key, ""};
    }
    char *query = arena_strdup(arena, url);
    char *location = strsep(&query, "?");
    bool is_valid = url[strspn(url, NODE_PATH_CHARACTERS ":?&=[]")] == '\0' &&
                    parse_location(location, out) && parse_query(url, query, out);
    bool names_server = out[REGION].value[0] != '\0' || out[ENDPOINT].value[0] != '\0' ||
                        out[ACCOUNT].value[0] != '\0';
    if (!is_valid || (!names_server && out[ROOT].value[0] == '\0')) {
        /* The URL is left out, because it may contain a password. */
        return ERR_FAIL(text, ERR_INVALID,
                        "--backup: expected s3://BUCKET/PREFIX?region=REGION, "
                        "s3://BUCKET/PREFIX?endpoint=https://HOST:PORT, "
                        "azure://CONTAINER/PREFIX?account=NAME or file:///DIRECTORY");
    }
    if (out[PREFIX].value[0] != '\0' && !ends_with(out[PREFIX].value, "/")) {
        out[PREFIX].value = arena_printf(arena, "%s/", out[PREFIX].value);
    }
    return ERR_NONE;
}
