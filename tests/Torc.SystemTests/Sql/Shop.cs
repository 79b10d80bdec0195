using System.Globalization;
using Microsoft.EntityFrameworkCore;

namespace Torc.SystemTests.Sql;

internal sealed record Customer(int Id, string Name, string? City, bool Active, DateTime Joined)
{
    public List<Purchase> Purchases { get; } = [];
}

internal sealed record Purchase(long Id, int CustomerId, string Item, decimal Total, DateTime At);

/// <summary>
/// An Entity Framework context with two test tables. Their rows also exist as objects, so that a query on the objects
/// gives the expected result of the same query on the tables.
/// </summary>
internal sealed class Shop(string connectionString) : DbContext
{
    public static readonly DateTime OpeningDate = new(2026, 1, 30, 9, 30, 0, DateTimeKind.Utc);

    private static readonly string[] Names = ["Ann", "Anton", "Bea", "an_n", "Zoë", "100% Bo"],
        Items = ["tea", "cup", "teapot", "spoon"];
    private static readonly string?[] Cities = ["Oslo", "Rome", null, "Oslo"];

    public static IReadOnlyList<Customer> SeedCustomers { get; } =
        [.. Names.Select(static (name, index) => Make(index + 1, name))];

    public static string Script => $"""
        CREATE TABLE customers (id integer PRIMARY KEY, name varchar(40) NOT NULL, city text, active boolean DEFAULT true, joined timestamptz NOINDEX);
        CREATE TABLE purchases (id bigint PRIMARY KEY, customerid integer, item text, total numeric(10,2), at timestamptz);
        INSERT INTO customers VALUES {Values(SeedCustomers, static row => $"{row.Id}, '{row.Name}', nullif('{row.City}', ''), {row.Active}, '{row.Joined:O}'")};
        INSERT INTO purchases VALUES {Values(SeedCustomers.SelectMany(static customer => customer.Purchases), static row => $"{row.Id}, {row.CustomerId}, '{row.Item}', {row.Total}, '{row.At:O}'")};
        """;

    protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) => optionsBuilder.UseNpgsql(connectionString);

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Customer>().ToTable("customers");
        modelBuilder.Entity<Purchase>().ToTable("purchases");
        foreach (var property in modelBuilder.Model.GetEntityTypes().SelectMany(static entity => entity.GetProperties()))
            property.SetColumnName(property.Name.ToLowerInvariant());
    }

    /// <summary>Creates a customer with <c>id - 1</c> purchases, so that the first customer has none.</summary>
    private static Customer Make(int id, string name)
    {
        var customer = new Customer(id, name, Cities[id % Cities.Length], id % 3 != 0, OpeningDate.AddDays(-100 * id));
        customer.Purchases.AddRange(Enumerable.Range(id * 10, id - 1).Select(number =>
            new Purchase(number, id, Items[number % Items.Length], number * 1.15m, OpeningDate.AddHours(number * 7))));
        return customer;
    }

    private static string Values<T>(IEnumerable<T> rows, Func<T, FormattableString> write) =>
        string.Join(", ", rows.Select(row => $"({write(row).ToString(CultureInfo.InvariantCulture)})"));
}
