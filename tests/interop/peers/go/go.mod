module metaq/interop/peers

go 1.27
