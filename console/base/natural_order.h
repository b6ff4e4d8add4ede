/* Orders text as a reader would: "3.8" precedes "3.10". */
#pragma once

/* Like strcmp(), but compares runs of digits by their length first. */
int natural_order_compare(const char *a, const char *b);
