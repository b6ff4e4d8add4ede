/* Reads the XML responses of S3, STS and Azure, which are untrusted. */
#pragma once

#include "common/base/prelude.h"

/* An element without children. */
struct xml_value {
    const char *name;
    const char *text;
    struct xml_value *next;
};

struct xml_document {
    const char *root;         /* The name of the outermost element, or "". */
    struct xml_value *values; /* In the order of the document. */
    bool is_complete;         /* If false, `values` holds what precedes the first mistake. */
};

/* Allocates the result from `arena`. A document type declaration counts as a mistake. */
struct xml_document xml_parse(const void *data, size_t size, struct arena *arena);
/* Returns the text of the first element without children that has this name, or "". */
const char *xml_find(const struct xml_document *document, const char *name);
