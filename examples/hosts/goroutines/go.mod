module register

go 1.27
