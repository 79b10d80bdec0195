using StackExchange.Redis;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddRedisClient("store");

WebApplication app = builder.Build();
app.MapGet("/", async (IConnectionMultiplexer store) => $"Visit {await store.GetDatabase().StringIncrementAsync("visits")}\n");
app.MapHealthChecks("/health");
app.Run();
