module scripted

go 1.24
