-- Replace these statements with your own. Whatever they leave in the copy reaches staging.
-- The file runs in one transaction, as the copy's owner. Do not add BEGIN, COMMIT or ROLLBACK.
UPDATE customers SET name = 'Customer ' || id, email = 'customer-' || id || '@example.invalid';
TRUNCATE sessions;
