using Microsoft.FeatureManagement;
using Torc.Extensions;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
string nodes = builder.Configuration.GetConnectionString("torc") ?? "127.0.0.1:6379,127.0.0.1:6380,127.0.0.1:6381";
builder.Configuration.AddTorc(nodes, "shop:").AddTorcFeatureFlags(nodes, "flags:");
builder.Services.AddFeatureManagement();
builder.Services.AddHealthChecks().AddTorc();

WebApplication shop = builder.Build();
shop.MapGet("/", static async (IFeatureManager flags, IConfiguration configuration) =>
    $"{configuration["Greeting"] ?? "Welcome"}. "
    + $"{(await flags.IsEnabledAsync("Sale") ? "Everything is half price." : "Prices are as usual.")}\n");
shop.MapHealthChecks("/health");
shop.Run();
