CREATE TABLE charges (id text PRIMARY KEY);
CREATE TABLE accounts (id int PRIMARY KEY, total int);
INSERT INTO accounts VALUES (1, 0);
