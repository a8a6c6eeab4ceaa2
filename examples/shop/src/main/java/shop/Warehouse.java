package shop;

import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Stands for a database that all consumers share: a folder with the files ITEM.stock and ORDER.shipped. */
record Warehouse(Path folder) {
    static final class Refused extends Exception {
        Refused(String reason) {
            super(reason);
        }
    }

    /** Ships an order once. Returns false if it was shipped before. */
    boolean ship(String order, String item) throws Refused, IOException {
        var shipment = file(order, ".shipped");
        if (!Files.exists(shipment) && !Files.exists(file(item, ".stock"))) {
            throw new Refused("no " + item + " in stock");
        }
        try {
            // This is atomic, like an insert with a unique key: of two consumers, only one succeeds.
            Files.createFile(shipment);
            return true;
        } catch (FileAlreadyExistsException duplicate) {
            return false;
        }
    }

    private Path file(String name, String suffix) throws Refused {
        if (name == null || !name.matches("[\\w-]+")) {
            throw new Refused("an order and its item need names of letters, digits, _ and -");
        }
        return folder.resolve(name + suffix);
    }
}
