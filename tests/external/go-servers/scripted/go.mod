module scripted

go 1.27
