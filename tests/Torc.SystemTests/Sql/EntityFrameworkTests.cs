using System.Text.Json;
using Microsoft.EntityFrameworkCore;
using Torc.SystemTests.Harness;

// Entity Framework cannot translate the overloads with a CultureInfo or StringComparison that these rules require.
#pragma warning disable CA1304, CA1310, CA1311, CA1847, CA1862, CA1866

namespace Torc.SystemTests.Sql;

/// <summary>Runs each LINQ query through Entity Framework and on in-memory objects, and compares the results.</summary>
[Collection(SqlClusterTests.Name)]
[Trait(Nightly.Trait, Nightly.Frameworks)]
public sealed class EntityFrameworkTests(SqlCluster shared)
{
    private int _queries;

    [SystemFact]
    public void Filters_find_the_rows()
    {
        (string city, string start, int[] ids, List<string> items) = ("Oslo", "an_", [2, 5, 77], ["tea", "cup"]);

        Compare((customers, _) => customers.Where(c => c.City == city && c.Active).OrderBy(c => c.Id).Select(c => c.Name));
        Compare((customers, _) => customers.Where(c => c.City != "Rome").OrderBy(c => c.Id).Select(c => new { c.Id, City = c.City ?? "none", c.Name.Length }));
        Compare((customers, _) => customers.Where(c => ids.Contains(c.Id)).OrderBy(c => c.Id).Select(c => new { c.Name, c.Joined, c.Active }));
        Compare((customers, _) => customers
            .Where(c => c.Name.StartsWith("An") || c.Name.Contains("%") || c.Name.EndsWith("ë"))
            .OrderBy(c => c.Id).Select(c => c.Name.ToUpper()));
        Compare((customers, _) => customers.Where(c => c.Name.StartsWith(start) || c.Name.ToLower() == "bea")
            .OrderBy(c => c.Id).Select(c => c.Name.Substring(1, 2) + c.Id));
        Compare((_, purchases) => purchases.Where(p => items.Contains(p.Item) && p.Total > 40.25m).OrderBy(p => p.Id));
        Compare((customers, _) => customers.Single(c => c.Id == ids[0]).Name);
    }

    [SystemFact]
    public void Paging_counts_and_grouping_are_correct()
    {
        Compare((_, purchases) => purchases.OrderByDescending(p => p.Total).Skip(3).Take(4));
        Compare((_, purchases) => new[]
        {
            purchases.Count(),
            purchases.Count(p => p.Item == "tea"),
            purchases.LongCount(p => p.Total < 0),
            purchases.Select(p => p.Item).Distinct().Count()
        });
        Compare((_, purchases) => new[] { purchases.Any(), purchases.Any(p => p.Item == "saucer"), purchases.All(p => p.Total > 1) });
        Compare((_, purchases) => new { Sum = purchases.Sum(p => p.Total), Mean = purchases.Average(p => p.CustomerId), Last = purchases.Max(p => p.At) });
        Compare((_, purchases) => purchases.GroupBy(p => p.Item).Where(g => g.Count() > 1)
            .Select(g => new { g.Key, Count = g.Count(), Sum = g.Sum(p => p.Total), Least = g.Min(p => p.Id) })
            .OrderBy(g => g.Key));
    }

    [SystemFact]
    public void Includes_and_joins_load_related_rows()
    {
        Compare((customers, _) => customers.Include(c => c.Purchases.OrderBy(p => p.Id)).OrderBy(c => c.Id));
        Compare((customers, _) => customers.Include(c => c.Purchases.OrderBy(p => p.Id)).AsSplitQuery().OrderBy(c => c.Id).Skip(1).Take(2));
        Compare((customers, _) => customers.Where(c => c.Purchases.Any(p => p.Item == "cup")).OrderBy(c => c.Id)
            .Select(c => new { c.Name, c.Purchases.Count, Spent = c.Purchases.Sum(p => p.Total) }));
        Compare((customers, _) => customers.OrderBy(c => c.Id).Select(c => c.Purchases.OrderByDescending(p => p.At).FirstOrDefault()));
        Compare((customers, purchases) => purchases.Join(customers, p => p.CustomerId, c => c.Id, (p, c) => new { p.Id, c.City }).OrderBy(row => row.Id));
    }

    [SystemFact]
    public void Date_comparisons_and_date_parts_are_correct()
    {
        DateTime since = Shop.OpeningDate.AddDays(10);

        Compare((_, purchases) => purchases.Where(p => p.At >= since && p.At < since.AddDays(6)).OrderBy(p => p.At).Select(p => p.At));
        Compare((_, purchases) => purchases.OrderBy(p => p.Id).Select(p => new
        {
            p.At.Year,
            p.At.Month,
            p.At.Day,
            p.At.Hour,
            p.At.DayOfWeek,
            p.At.Date,
            Later = p.At.AddDays(2),
            Age = p.At - since
        }));
        Compare((_, purchases) => purchases.GroupBy(p => p.At.Date).Select(g => new { g.Key, Count = g.Count() }).OrderBy(g => g.Key));
        Compare((customers, _) => customers.Count(c => c.Joined < DateTime.UtcNow.AddDays(-1) && c.Joined.Year == 2025));
    }

    private static string ToJson(object result) => JsonSerializer.Serialize(result is IQueryable rows ? Enumerable.Cast<object>(rows).ToList() : result);

    private void Compare(Func<IQueryable<Customer>, IQueryable<Purchase>, object> query)
    {
        using var shop = new Shop(shared.ConnectionString(_queries++ % 3));

        string got = ToJson(query(shop.Set<Customer>(), shop.Set<Purchase>()));

        got.ShouldBe(ToJson(query(Shop.SeedCustomers.AsQueryable(), Shop.SeedCustomers.SelectMany(static customer => customer.Purchases).AsQueryable())), $"query {_queries}");
    }
}
